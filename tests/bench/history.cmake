# bench_history is also a target of the preset release, which has no tests: its times must be those of optimised code.
find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_executable(bench_history tests/bench/bench_history.cc)
  target_link_libraries(bench_history PRIVATE rempart_checks_controller rempart_cli_report benchmark::benchmark)
  target_compile_options(bench_history PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)  # BENCHMARK uses __COUNTER__
  if(NOT REMPART_TESTS)
    set_target_properties(bench_history PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endif()
