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
    event_loops testing protobuf gateway/openapi virtual_actors/push interceptors guides examples tools simulation
    layering checks end_to_end/exhaustion end_to_end/cluster end_to_end/partition end_to_end/package
    end_to_end/documentation end_to_end/page end_to_end/interop reported)
  add_subdirectory(${directory})
endforeach()
