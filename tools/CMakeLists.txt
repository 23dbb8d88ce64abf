# The schema compiler's plugin, the command, the simulator, the demo.

# As in framework/, a target is one translation unit unless it says otherwise. Most of the compile time of a tool goes
# into the headers of CLI11, nlohmann/json and toml++.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

add_subdirectory(capnpc-troupe)
if(TROUPE_TOOLS OR TROUPE_EXAMPLES OR TROUPE_TESTS OR TROUPE_BENCHMARKS)
  add_subdirectory(lib/idl_check)
  add_subdirectory(lib/load_generator)
  add_subdirectory(lib/local_cluster)
  add_subdirectory(simulator)
  add_subdirectory(lib/traffic)
  if(TARGET troupe_gateway)
    add_subdirectory(cli)
    add_subdirectory(packaging)
  else()
    message(WARNING "The command troupe and the demo are left out, because they need troupe::gateway.")
  endif()
endif()
if(TROUPE_BENCHMARKS)
  # Not part of `all`: the tests and the demo do without.
  add_subdirectory(benchmarks EXCLUDE_FROM_ALL)
endif()
if(TROUPE_EXAMPLES AND TARGET troupe_gateway)
  # What tools/demo runs, and nothing else: each program of it says add_dependencies(demo <program>).
  add_custom_target(demo)
  add_subdirectory(demo_program)
endif()
