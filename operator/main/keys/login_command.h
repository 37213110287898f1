// `rempart-keys login`: gets a session token for an application that cannot log in.
#pragma once

namespace rempart {

int RunLogin(int argc, const char* const* argv);  // from main; `argv` begins with "login"

}  // namespace rempart
