# The schema compiler plugin, the troupe command, the simulator, the benchmarks and the demo.

# As in framework/, targets are unity builds by default. Most of a tool's compile time is spent on the headers of CLI11,
# nlohmann/json and toml++.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()

add_subdirectory(codegen/capnpc-troupe)
if(TARGET protobuf::libprotobuf)
  add_subdirectory(codegen/import_proto)
endif()
if(TROUPE_TOOLS OR TROUPE_EXAMPLES OR TROUPE_TESTS OR TROUPE_BENCHMARKS)
  add_subdirectory(troupe/load)
  add_subdirectory(troupe/local_cluster)
  add_subdirectory(dev/simulator EXCLUDE_FROM_ALL)
  if(TARGET troupe_static_gateway)
    add_subdirectory(troupe/idl_check)
    add_subdirectory(attach)
  endif()
  if(TARGET troupe_reflection)
    add_subdirectory(troupe)
    add_subdirectory(dev/packaging)
  else()
    message(STATUS "Skipping the troupe command, because it needs troupe::reflection")
  endif()
endif()
if(TROUPE_BENCHMARKS)
  # The benchmarks are not part of `all`, because the tests and the demo do not need them.
  add_subdirectory(dev/benchmarks EXCLUDE_FROM_ALL)
endif()
if(TROUPE_EXAMPLES)
  add_subdirectory(dev/demo)
endif()
