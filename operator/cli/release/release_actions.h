// The subcommands of `kubectl rempart release` that have files of their own. RunRelease calls them.
#pragma once

#include <optional>
#include <string>

#include "operator/cli/release/release_command.h"

namespace rempart::cli {

// release_view.cc
CommandResult ListReleases(const ReleaseArguments& arguments, const ReleaseDeps& deps);
CommandResult DescribeRelease(const ReleaseArguments& arguments, const ReleaseDeps& deps);
CommandResult ShowHistory(const ReleaseArguments& arguments, const ReleaseDeps& deps);
// The text at this JSON pointer, safe to print on one line; "" where there is none.
std::string TextAtPointer(const Json& object, const char* pointer);

// release_create.cc
CommandResult CreateRelease(const ReleaseArguments& arguments, const ReleaseDeps& deps);

// release_channel.cc
CommandResult ProposeChannel(const ReleaseArguments& arguments, const ReleaseDeps& deps);
// Returns what to do instead, if `chart` is the URL of an HTTP chart repository.
std::optional<std::string> AdviseOnClassicRepository(const std::string& chart);

// release_sign.cc
CommandResult ApproveRelease(const ReleaseArguments& arguments, const ReleaseDeps& deps);
CommandResult RestoreReleases(const ReleaseArguments& arguments, const ReleaseDeps& deps);

}  // namespace rempart::cli
