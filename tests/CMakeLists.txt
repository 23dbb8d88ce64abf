# There is one doctest program per module of framework/src, plus the end-to-end tests. Each program is one CTest test.
# To run one, use `tools/test -R router`.
find_package(doctest REQUIRED)

troupe_add_precompiled(troupe_test_precompiled
  HEADERS
    <doctest/doctest.h> <algorithm> <chrono> <cstdint> <functional> <map> <memory> <optional> <string> <vector>
  LINKS doctest::doctest)
target_compile_options(troupe_test_precompiled PRIVATE ${troupe_test_optimization})

# doctest's implementation and main(), compiled once for all test programs.
add_library(troupe_test_main OBJECT main.cpp)
target_link_libraries(troupe_test_main PRIVATE doctest::doctest)
troupe_optimize_lightly(troupe_test_main)

foreach(directory
    base rpc streaming security membership/swim balancing router/retry virtual_actors/sharding router/core admission
    virtual_actors/storage wire net http runtime router server membership api virtual_actors reflection gateway node
    event_loops testing protobuf gateway/openapi gateway/dashboard virtual_actors/push interceptors guides examples tools
    simulation layering checks end_to_end/exhaustion end_to_end/cluster end_to_end/partition end_to_end/package
    end_to_end/documentation end_to_end/page end_to_end/interop reported)
  add_subdirectory(${directory})
endforeach()

# These programs start real nodes, and run a second time with four event loops in each. To run any other test in that
# way, set the environment variable yourself.
foreach(name api gateway interceptors node testing virtual_actors)
  # The random schedules of virtual actors take long, and use no event loop.
  add_test(NAME ${name}_4_loops COMMAND troupe_test_${name} "--source-file-exclude=*/virtual_actors/schedule_test.cpp")
  troupe_limit_test(${name}_4_loops LABEL loops SECONDS 240)
  set_tests_properties(${name}_4_loops PROPERTIES ENVIRONMENT
    "TROUPE_EVENT_LOOPS=4;TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
endforeach()
