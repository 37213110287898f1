# Functions that declare the libraries and programs. Folders are given from the root of the checkout.

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # CMake would also name the header, by a path of the checkout that ccache does not make relative.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

# Heavy headers, and templates that all sources use, are read and compiled once: src/precompiled. Each source still includes what
# it needs: clang-tidy reads it without them.
function(precompile target)
  target_precompile_headers(${target} ${ARGN})
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)  # for ccache
endfunction()

# A target that precompiles `header` for others, with the options and the definitions of the libraries that follow.
function(precompiled_header name header)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARGN})
  precompile(${name} PRIVATE "<${header}>")
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # Clang's file has the paths of its checkout. So ccache must not share it, and hashes a constant in its place. It still hashes
    # the headers, because Clang's preprocessor reads them again.
    set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "")
    file(CONFIGURE OUTPUT CMakeFiles/${name}.dir/cmake_pch.hxx.pch.sum CONTENT ${header})
  endif()
endfunction()

# The sources of a folder are compiled together, so that the templates which they share are compiled once. Hence what is
# private to a source needs a name that no other source of its folder has, and each file of tests has a namespace of its own.
function(compile_together target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${REMPART_UNITY} UNITY_BUILD_BATCH_SIZE 24)
  # CMake includes them by their whole paths, which must not get into the programs.
  target_compile_options(${target} PRIVATE -fmacro-prefix-map=${CMAKE_SOURCE_DIR}=..)
  # GCC takes an included source for a header, where a member of a private type would be a fault.
  target_compile_options(${target} PRIVATE $<$<AND:$<BOOL:${REMPART_UNITY}>,$<CXX_COMPILER_ID:GNU>>:-Wno-subobject-linkage>)
endfunction()

# One static library a folder. These calls define the layers, which `hack/verify layers` checks: a library may link only what
# is declared before it, and a folder may include only itself and what its call links, directly or not.
function(rempart_library name dir)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.cc)
  list(FILTER sources EXCLUDE REGEX "_main\\.cc$")
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARGN})
  if(CLI11::CLI11 IN_LIST ARGN)
    precompile(${name} REUSE_FROM precompiled_command_line)
  else()
    precompile(${name} REUSE_FROM precompiled_sources)
  endif()
  compile_together(${name})
endfunction()

function(rempart_program name main library)
  add_executable(${name} ${CMAKE_SOURCE_DIR}/${main})
  target_link_libraries(${name} PRIVATE ${library} optimised_templates)
  # mold takes every object that has a template in common out of a library, and with it shared libraries that nothing calls.
  target_link_options(${name} PRIVATE -fuse-ld=bfd)
  if(REMPART_FOR_PACKAGES)
    bundle_cxx_library(${name})
  endif()
endfunction()

# Sets `variable` to a shared library that only the programs which call it load.
function(find_library_as_needed variable name)
  find_library(${variable}_FILE ${name} REQUIRED)
  set(${variable} -Wl,--push-state,--as-needed,${${variable}_FILE},--pop-state PARENT_SCOPE)
endfunction()
