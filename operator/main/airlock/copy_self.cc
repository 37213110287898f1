// `rempart-airlock copy-self`. A scanner's image may have no shell, and has other libraries or none.
#include <link.h>
#include <sys/auxv.h>

#include <filesystem>
#include <map>
#include <string>
#include <system_error>

#include "operator/main/airlock/airlock_app.h"
#include "operator/main/airlock/one_shot.h"

namespace rempart {

int CopySelf(const std::string& folder) {
  using Files = std::map<std::string, std::filesystem::path>;  // by the name of the copy
  Files files{{"rempart-airlock", "/proc/self/exe"}};
  dl_iterate_phdr(
      [](dl_phdr_info* loaded, std::size_t /*size*/, void* found) {
        // The program itself and the kernel's vDSO have no path.
        if (const std::filesystem::path path = loaded->dlpi_name; path.is_absolute())
          static_cast<Files*>(found)->emplace(loaded->dlpi_addr == getauxval(AT_BASE) ? "ld.so" : path.filename(),
                                              path);
        return 0;
      },
      &files);
  for (const auto& [name, path] : files) {
    std::error_code error;
    std::filesystem::copy_file(path, std::filesystem::path(folder) / name,
                               std::filesystem::copy_options::overwrite_existing, error);
    if (error) return Complain(Error::Transient("copy " + path.string() + " to " + folder + ": " + error.message()));
  }
  return 0;
}

}  // namespace rempart
