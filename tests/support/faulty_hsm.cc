// A PKCS#11 module that forwards to another one, and fails as a file says. For tests, and for a shell:
//
//   export SOFTHSM2_CONF=… FAULTY_HSM=/tmp/faults      # then give build/bin/faulty_hsm.so as the HSM's module
//   echo hang >/tmp/faults                             # every call hangs, until the line is gone
//   echo 'fail 0x30 C_Encrypt C_Decrypt' >/tmp/faults  # these fail with CKR_DEVICE_ERROR; without names all do
//   : >/tmp/faults                                     # all is well again
//
// One fault a line; the first that names a function counts for it.
//   hang [FUNCTION…]       does not return while the line is there
//   fail CODE [FUNCTION…]  returns CODE, and does nothing
//   cut                    the network to the HSM is cut: CKR_DEVICE_REMOVED, also when the line is gone again, until
//                          C_Finalize and C_Initialize
//   refuse-pin             as `fail 0xa0 C_Login`
//   iv-in-place            makes GCM's IV itself and writes it into the parameter, which must be all zeros
//   iv-at-end [BYTES]      makes GCM's IV itself and appends it to the ciphertext; none may be given
// faulty_hsm_limits.h has more: the limits of real HSMs. `fail 0 FUNCTION` reports success, and does nothing.
//
// Beside the file, FILE.calls gets a line for each C_Initialize, C_Finalize and C_Login, one like "C_Encrypt hangs" for
// each call that begins to hang, and one that begins with "misuse" where C_Initialize or C_Finalize came while another
// call was inside.
//
// FAULTY_HSM_MODULE names the module behind it, if that is not SoftHSM.
#include <dlfcn.h>
#include <fcntl.h>
#include <p11-kit/pkcs11.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/support/faulty_hsm_limits.h"

std::string faulty_hsm::FaultFile() {
  const char* const file = std::getenv("FAULTY_HSM");
  return file == nullptr ? "" : file;
}

void faulty_hsm::Note(const std::string& line) {
  const std::string path = FaultFile();
  if (path.empty()) return;
  const int file = open((path + ".calls").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  const std::string whole = line + "\n";
  (void)!write(file, whole.data(), whole.size());
  close(file);
}

namespace {

using faulty_hsm::FaultFile;
using faulty_hsm::Note;

struct Fault {
  std::string what;
  CK_ULONG number = 0;
};

// The first line of one of these kinds that is for `function`.
bool Find(std::string_view function, std::initializer_list<std::string_view> kinds, Fault& found) {
  std::ifstream file(FaultFile());
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line == "refuse-pin" ? "fail 0xa0 C_Login" : line);
    Fault fault;
    words >> fault.what;
    if (std::ranges::find(kinds, fault.what) == kinds.end()) continue;
    if (fault.what == "fail" || fault.what == "iv-at-end") {
      std::string number = "12";
      words >> number;
      fault.number = std::strtoul(number.c_str(), nullptr, 0);
    }
    std::string word;
    bool all = true, meant = false;
    while (words >> word) {
      all = false;
      meant = meant || word == function;
    }
    if (!all && !meant) continue;
    found = std::move(fault);
    return true;
  }
  return false;
}

void HangWhileConfigured(std::string_view function) {
  Fault fault;
  if (Find(function, {"hang"}, fault)) Note(std::string(function) + " hangs");
  while (Find(function, {"hang"}, fault)) {
    const int watch = inotify_init1(IN_CLOEXEC);
    inotify_add_watch(watch, std::filesystem::path(FaultFile()).parent_path().c_str(),
                      IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE);
    std::array<char, 4096> events;
    if (Find(function, {"hang"}, fault)) (void)!read(watch, events.data(), events.size());
    close(watch);
  }
}

const CK_FUNCTION_LIST* behind = nullptr;
std::atomic<int> inside = 0;
std::atomic<bool> cut = false;

// Whether the call is to fail, and with what.
bool Fails(std::string_view function, CK_RV& code) {
  HangWhileConfigured(function);
  Fault fault;
  if (Find(function, {"cut"}, fault)) cut = true;
  if (cut && function != "C_Initialize" && function != "C_Finalize") {
    code = CKR_DEVICE_REMOVED;
    return true;
  }
  if (!Find(function, {"fail"}, fault)) return false;
  code = fault.number;
  return true;
}

struct Inside {
  Inside() { ++inside; }
  ~Inside() { --inside; }
};

template <std::size_t N>
struct Text {
  constexpr Text(const char (&text)[N]) { std::copy_n(text, N, value); }
  char value[N];
};

template <class Function>
struct Forward;
template <class... Arguments>
struct Forward<CK_RV (*)(Arguments...)> {
  template <auto Member, Text Name>
  static CK_RV Call(Arguments... arguments) {
    const Inside call;
    CK_RV code = CKR_OK;
    return Fails(Name.value, code) ? code : (behind->*Member)(arguments...);
  }
};

CK_RV Initialize(void* arguments) {
  Note("C_Initialize");
  if (inside > 0) Note("misuse: C_Initialize while another call is inside");
  CK_RV code = CKR_OK;
  if (Fails("C_Initialize", code)) return code;
  Fault fault;
  cut = Find("C_Initialize", {"cut"}, fault);
  return behind->C_Initialize(arguments);
}

CK_RV Finalize(void* reserved) {
  Note("C_Finalize");
  if (inside > 0) Note("misuse: C_Finalize while another call is inside");
  CK_RV code = CKR_OK;
  return Fails("C_Finalize", code) ? code : behind->C_Finalize(reserved);
}

CK_RV Login(CK_SESSION_HANDLE session, CK_USER_TYPE user, unsigned char* pin, CK_ULONG size) {
  const Inside call;
  Note("C_Login");
  CK_RV code = CKR_OK;
  return Fails("C_Login", code) ? code : behind->C_Login(session, user, pin, size);
}

// An IV that the module generates when the operation begins, and returns when it ends.
struct OwnIv {
  std::string iv;
  unsigned char* place = nullptr;  // nullptr: at the end
};
std::mutex ivs_mutex;
std::map<CK_SESSION_HANDLE, OwnIv> ivs;

CK_RV EncryptInit(CK_SESSION_HANDLE session, CK_MECHANISM* mechanism, CK_OBJECT_HANDLE key) {
  const Inside call;
  CK_RV code = CKR_OK;
  if (Fails("C_EncryptInit", code)) return code;
  Fault fault;
  if (mechanism->mechanism != CKM_AES_GCM || !Find("C_EncryptInit", {"iv-in-place", "iv-at-end"}, fault)) {
    return behind->C_EncryptInit(session, mechanism, key);
  }
  CK_GCM_PARAMS params = *static_cast<const CK_GCM_PARAMS*>(mechanism->pParameter);
  OwnIv own{std::string(fault.what == "iv-at-end" ? fault.number : 12, '\0')};
  if (fault.what == "iv-at-end") {
    if (params.pIv != nullptr || params.ulIvLen != 0) return CKR_MECHANISM_PARAM_INVALID;
  } else {
    if (params.ulIvLen != 12 || std::any_of(params.pIv, params.pIv + 12, [](auto byte) { return byte != 0; })) {
      return CKR_MECHANISM_PARAM_INVALID;
    }
    own.place = params.pIv;
  }
  behind->C_GenerateRandom(session, reinterpret_cast<unsigned char*>(own.iv.data()), own.iv.size());
  params.pIv = reinterpret_cast<unsigned char*>(own.iv.data());
  params.ulIvLen = own.iv.size();
  params.ulIvBits = own.iv.size() * 8;
  CK_MECHANISM with{CKM_AES_GCM, &params, sizeof(params)};
  code = behind->C_EncryptInit(session, &with, key);
  const std::scoped_lock lock(ivs_mutex);
  if (code == CKR_OK) ivs[session] = own;
  return code;
}

CK_RV Encrypt(CK_SESSION_HANDLE session, unsigned char* data, CK_ULONG size, unsigned char* out, CK_ULONG* room) {
  const Inside call;
  CK_RV code = CKR_OK;
  if (Fails("C_Encrypt", code)) return code;
  OwnIv own;
  {
    const std::scoped_lock lock(ivs_mutex);
    if (const auto found = ivs.find(session); found != ivs.end()) {
      own = found->second;
      ivs.erase(found);
    }
  }
  const std::size_t at_end = own.place == nullptr ? own.iv.size() : 0;
  if (*room < at_end) return CKR_BUFFER_TOO_SMALL;
  *room -= at_end;
  code = behind->C_Encrypt(session, data, size, out, room);
  if (code != CKR_OK || own.iv.empty()) return code;
  std::ranges::copy(own.iv, own.place == nullptr ? out + *room : own.place);
  *room += at_end;
  return code;
}

CK_FUNCTION_LIST ours;

}  // namespace

extern "C" __attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST** list) {
  static const CK_RV loaded = [] {
    const char* const given = std::getenv("FAULTY_HSM_MODULE");
    void* const library = dlopen(given ? given : "/usr/lib/softhsm/libsofthsm2.so", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) return CKR_LIBRARY_LOAD_FAILED;
    CK_FUNCTION_LIST* functions = nullptr;
    const CK_RV code = reinterpret_cast<CK_C_GetFunctionList>(dlsym(library, "C_GetFunctionList"))(&functions);
    if (code != CKR_OK) return code;
    behind = faulty_hsm::WithLimits(functions);
    ours = *behind;
#define FORWARD(name) \
  ours.name = &Forward<decltype(CK_FUNCTION_LIST::name)>::template Call<&CK_FUNCTION_LIST::name, Text(#name)>
    FORWARD(C_GetSlotList);
    FORWARD(C_GetSlotInfo);
    FORWARD(C_GetTokenInfo);
    FORWARD(C_InitToken);
    FORWARD(C_InitPIN);
    FORWARD(C_OpenSession);
    FORWARD(C_CloseSession);
    FORWARD(C_CopyObject);
    FORWARD(C_DestroyObject);
    FORWARD(C_GetAttributeValue);
    FORWARD(C_SetAttributeValue);
    FORWARD(C_FindObjectsInit);
    FORWARD(C_FindObjects);
    FORWARD(C_FindObjectsFinal);
    FORWARD(C_DecryptInit);
    FORWARD(C_Decrypt);
    FORWARD(C_SignInit);
    FORWARD(C_Sign);
    FORWARD(C_GenerateKey);
    FORWARD(C_GenerateKeyPair);
    FORWARD(C_GenerateRandom);
#undef FORWARD
    ours.C_Initialize = Initialize;
    ours.C_Finalize = Finalize;
    ours.C_Login = Login;
    ours.C_EncryptInit = EncryptInit;
    ours.C_Encrypt = Encrypt;
    ours.C_GetFunctionList = C_GetFunctionList;
    return CKR_OK;
  }();
  *list = &ours;
  return loaded;
}
