cmake_minimum_required(VERSION 4.4)
project(rempart VERSION 0.1.0 LANGUAGES CXX)  # hack/release --set-version copies it to the chart and the manual

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # no source imports one, and a scan reads each source once more
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
include(GNUInstallDirs)
include(cmake/compiler.cmake)
include(cmake/embed.cmake)
include(cmake/standalone.cmake)
include(cmake/targets.cmake)

option(REMPART_TESTS "build the test programs" ON)
option(REMPART_UNITY "compile the sources of a folder together: a first build is faster, one after a small change slower" ON)
option(REMPART_FUZZ "build the fuzz targets (preset fuzz: clang's libFuzzer)" OFF)
set(REMPART_SANITIZE "" CACHE STRING "value for -fsanitize=, empty for none")
set(REMPART_STATIC_LIBRARIES "" CACHE PATH "static libraries for the target standalone (hack/build sets it)")
set(REMPART_COMMIT "unknown" CACHE STRING "commit that --version names (hack/build and the Dockerfile set it)")

find_program(CCACHE ccache)
if(CCACHE)
  # What one checkout compiled serves the others. ccache asks for the two sloppinesses where a header is precompiled; no source of
  # ours has __DATE__ or __TIME__. Unless it knows that a compiler is GCC, it reuses no precompiled header from another checkout, and
  # so no object. The name of hack/toolchain's c++ does not tell it.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=true
                                  CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=true
                                  CCACHE_COMPILERTYPE=$<IF:$<CXX_COMPILER_ID:GNU>,gcc,clang> ${CCACHE})
endif()
find_program(MOLD mold)
if(MOLD AND NOT REMPART_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_link_options(-fuse-ld=mold)
endif()

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
                    -fstack-protector-strong -fstack-clash-protection)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fcf-protection)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-mbranch-protection=standard -Wno-psabi)  # its notes are about code from GCC 9 and older
endif()
add_compile_options($<$<CXX_COMPILER_ID:Clang>:-Werror=thread-safety>)  # see src/base/mutex.h
# GCC still gives both warnings. Clang would warn of Boost's and RapidCheck's aligned_storage, and of private aliases in a unity build.
add_compile_options($<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations> $<$<CXX_COMPILER_ID:Clang>:-Wno-shadow>)
# GCC spends much time collecting garbage. hack/build allows 2 GiB for each compiler.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=800000>)
# Position-independent, full RELRO, no executable stack: what distributions harden their services with.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
include(CheckPIESupported)
check_pie_supported()
add_link_options(-Wl,-z,relro,-z,now,-z,noexecstack)
if(CMAKE_BUILD_TYPE STREQUAL "Release" OR CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  add_compile_definitions($<$<NOT:$<BOOL:${REMPART_SANITIZE}>>:_FORTIFY_SOURCE=2>)
endif()
if(CMAKE_CROSSCOMPILING OR (NOT REMPART_TESTS AND NOT REMPART_FUZZ))
  set(REMPART_FOR_PACKAGES ON)
  # A package's build ID is a hash that covers the debug info, which must therefore not have the checkout's path.
  add_compile_options(-fdebug-prefix-map=${CMAKE_SOURCE_DIR}=/usr/src/rempart)
endif()
if(CMAKE_SYSROOT)
  add_compile_options(-ffile-prefix-map=${CMAKE_SYSROOT}=)
endif()
if(REMPART_SANITIZE)
  add_compile_options(-fsanitize=${REMPART_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${REMPART_SANITIZE})
  add_compile_definitions(REMPART_SANITIZED=1)
endif()

find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.74 CONFIG REQUIRED)  # headers only
find_package(simdjson REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(CLI11 REQUIRED)
find_library_as_needed(CPPREST cpprest)  # its own CMake package asks for parts of Boost that nothing here links
find_library_as_needed(CCTZ cctz)
find_library_as_needed(ZSTD zstd)
find_library_as_needed(ZLIB z)
find_library_as_needed(CURL curl)
find_library_as_needed(ARCHIVE archive)
find_package(PkgConfig REQUIRED)
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)
set_property(TARGET PkgConfig::RE2 PROPERTY INTERFACE_COMPILE_OPTIONS)  # its -pthread: one precompiled header has to suit all
pkg_check_modules(P11_KIT REQUIRED p11-kit-1)
add_library(pkcs11_header INTERFACE)  # the header alone: modules are loaded at run time
target_include_directories(pkcs11_header SYSTEM INTERFACE ${P11_KIT_INCLUDE_DIRS})
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(YAML_CPP REQUIRED IMPORTED_TARGET yaml-cpp)
pkg_check_modules(GRPC REQUIRED grpc++ protobuf)
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)

add_subdirectory(src)
add_subdirectory(operator)
if(REMPART_TESTS)
  add_subdirectory(tests)
endif()
include(tests/bench/history.cmake OPTIONAL)  # the image is built without tests/
if(REMPART_FUZZ)
  add_subdirectory(tests/fuzz)
else()
  include(hack/package.d/install.cmake OPTIONAL)  # the image is built without it, see .dockerignore
endif()
