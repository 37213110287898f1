# Checks the compiler. Every build uses GCC's C++ library, which may be newer than the system's. CXX_LIBRARY is its file.

set(gcc ${CMAKE_CXX_COMPILER})
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # Clang 19 copies in `Json x = {y}`, where GCC makes an array (CWG 2137). The tests must see what a release does.
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22)
    message(FATAL_ERROR "Rempart needs Clang 22 or newer, or GCC")
  endif()
  find_program(GXX g++ REQUIRED)
  set(gcc ${GXX})
endif()

block(PROPAGATE CXX_LIBRARY)
  set(CMAKE_EXECUTE_PROCESS_COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${gcc} -dumpfullversion OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND ${gcc} -print-file-name=libstdc++.so OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND ${gcc} -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE)
  file(REAL_PATH ${library} CXX_LIBRARY)

  set(oldest 16)
  if(CMAKE_CROSSCOMPILING)
    set(oldest 15)  # the cross compiler of hack/toolchain
  endif()
  if(version VERSION_LESS oldest)
    message(FATAL_ERROR "Rempart needs GCC ${oldest} or newer, and ${gcc} is ${version}: use hack/build, which can install it")
  endif()

  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")  # by itself, it would take the system's library
    cmake_path(GET libgcc PARENT_PATH folder)
    file(REAL_PATH ${folder} folder)
    add_compile_options(--gcc-install-dir=${folder})
    add_link_options(--gcc-install-dir=${folder})
  endif()
endblock()
cmake_path(GET CXX_LIBRARY PARENT_PATH CMAKE_INSTALL_RPATH)
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)  # else CMake adds folders of its own choice, and the working directory
set(CMAKE_SYSTEM_PREFIX_PATH /usr/local /usr /)  # not CMake's own folder, where conda-forge puts another OpenSSL and curl
# The linker that comes with the GCC of hack/toolchain does not know where Debian's libraries find theirs.
add_link_options(-Wl,-rpath-link,${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})

# The program loads the C++ library from lib/NAME beside its bin/, here as in its Debian package. So it needs no GCC where it runs.
function(bundle_cxx_library name)
  set_target_properties(${name} PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/${name}")
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/${name})
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${CMAKE_BINARY_DIR}/lib/${name}/libstdc++.so.6 ${CXX_LIBRARY}
                  COMMAND_ERROR_IS_FATAL ANY)
endfunction()
