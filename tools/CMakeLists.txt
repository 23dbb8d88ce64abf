# The schema compiler's plugin, the command, the simulator, the demo.
add_subdirectory(capnpc_troupe)
if(TROUPE_TOOLS OR TROUPE_EXAMPLES OR TROUPE_TESTS OR TROUPE_BENCHMARKS)
  add_subdirectory(idl_check)
  add_subdirectory(local_cluster)
  add_subdirectory(simulator)
  add_subdirectory(troupe)
  add_subdirectory(shipping)
endif()
if(TROUPE_BENCHMARKS)
  # Not part of `all`: the tests and the demo do without.
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
if(TROUPE_EXAMPLES)
  # What tools/demo runs, and nothing else: each program of it says add_dependencies(demo <program>).
  add_custom_target(demo)
  add_subdirectory(load_generator)
  add_subdirectory(troupe_demo)
endif()
