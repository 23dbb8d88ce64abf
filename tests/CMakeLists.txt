# One doctest program a room, mirroring framework/, and what spans rooms. Each becomes one ctest of the
# folder's name: tools/test -R routing. Sources are listed in each folder.
find_package(doctest REQUIRED)

troupe_add_precompiled(troupe_test_precompiled
  HEADERS
    <doctest/doctest.h> <algorithm> <chrono> <cstdint> <functional> <map> <memory> <optional> <string> <vector>
  LINKS doctest::doctest)

# The main of them all; doctest's implementation, compiled once.
add_library(troupe_test_main OBJECT main.cpp)
target_link_libraries(troupe_test_main PRIVATE doctest::doctest)

foreach(folder
    base rpc crypto membership balance retry ownership routing admission
    storage wire transport actor calling serving gossip service virtual_actors reflection gateway node testing
    exhaustion tools simulation cluster partition
    layering checks package documentation page reported)
  add_subdirectory(${folder})
endforeach()
