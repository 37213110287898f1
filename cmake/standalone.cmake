# Links a program's object files a second time, statically, so that it runs on any Linux with nothing else installed.

# Appends to `variable` the project's libraries that `target` links, directly or not.
function(collect_own_libraries variable target)
  get_target_property(linked ${target} LINK_LIBRARIES)
  list(FILTER linked INCLUDE REGEX "^rempart_")
  foreach(library ${linked})
    if(NOT library IN_LIST ${variable})
      list(APPEND ${variable} ${library})
      collect_own_libraries(${variable} ${library})
    endif()
  endforeach()
  set(${variable} ${${variable}} PARENT_SCOPE)
endfunction()

function(standalone_program name program)
  set(own "")
  collect_own_libraries(own ${program})
  # As files: the targets would bring their shared libraries.
  list(TRANSFORM own REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE files)
  foreach(library curl fmt prometheus-cpp-core simdjson spdlog)  # from hack/package.d/libraries.sh
    list(APPEND files ${REMPART_STATIC_LIBRARIES}/lib${library}.a)
  endforeach()
  set(others -larchive -lcrypto -lre2 -lssl -lyaml -lyaml-cpp -lz -lzstd)  # Debian's: hack/package.d/plugin.py lists them for the SBOM
  add_executable(${name} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${program}> $<TARGET_OBJECTS:rempart_standalone>)
  add_dependencies(${name} ${own} rempart_standalone)
  set_target_properties(${name} PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/standalone
                        INSTALL_RPATH "" LINKER_LANGUAGE CXX LINK_DEPENDS "${files}")
  set_property(TARGET ${name} PROPERTY POSITION_INDEPENDENT_CODE)  # unset, because CMake's -pie contradicts -static-pie
  target_link_options(${name} PRIVATE -fuse-ld=bfd -static-pie -pthread -Wl,--gc-sections)
  # A C++ library that was built for an older glibc refers to these weakly, which takes nothing out of libc.a.
  foreach(function create join detach once key_create getspecific setspecific cond_wait cond_signal cond_broadcast cond_destroy)
    target_link_options(${name} PRIVATE -Wl,-u,pthread_${function})
  endforeach()
  target_link_libraries(${name} PRIVATE -Wl,--start-group ${files} ${others} -Wl,--end-group)
endfunction()
