# One doctest program for each module, mirroring framework/src, and the end-to-end tests. Each is one ctest: tools/test -R router.
find_package(doctest REQUIRED)

troupe_add_precompiled(troupe_test_precompiled
  HEADERS
    <doctest/doctest.h> <algorithm> <chrono> <cstdint> <functional> <map> <memory> <optional> <string> <vector>
  LINKS doctest::doctest)
target_compile_options(troupe_test_precompiled PRIVATE ${troupe_test_optimization})

# The main of them all; doctest's implementation, compiled once.
add_library(troupe_test_main OBJECT main.cpp)
target_link_libraries(troupe_test_main PRIVATE doctest::doctest)
troupe_optimize_lightly(troupe_test_main)

foreach(folder
    base rpc streaming security membership/swim balancing router/retry virtual_actors/sharding router/core admission
    virtual_actors/storage wire net runtime router server membership api virtual_actors reflection gateway node testing
    tools simulation layering checks
    end_to_end/exhaustion end_to_end/cluster end_to_end/partition end_to_end/package end_to_end/documentation
    end_to_end/page reported)
  add_subdirectory(${folder})
endforeach()
