# Builds the examples and the guides' code in OLD_SOURCE, which is the tree of a release, with an installed Troupe.
cmake_minimum_required(VERSION 3.25)
project(old_programs LANGUAGES CXX)
find_package(troupe REQUIRED COMPONENTS caf testing)
find_package(nlohmann_json REQUIRED)
find_package(PostgreSQL REQUIRED)

file(GLOB examples "${OLD_SOURCE}/examples/*/CMakeLists.txt")
list(TRANSFORM examples REPLACE "/CMakeLists.txt$" "")
foreach(example IN LISTS examples)
  cmake_path(GET example FILENAME name)
  add_subdirectory("${example}" "examples/${name}")
endforeach()

# The guides' code is part of tests, which check the behavior of their own release. It is therefore only compiled.
file(GLOB_RECURSE sources "${OLD_SOURCE}/tests/guides/*.cpp")
file(GLOB schemas "${OLD_SOURCE}/tests/guides/*.capnp" "${OLD_SOURCE}/tests/guides/*/*.capnp")
add_library(guides OBJECT ${sources})
foreach(schema IN LISTS schemas)
  troupe_add_idl(guides "${schema}")
endforeach()
target_include_directories(guides PRIVATE "${OLD_SOURCE}/tests" "${OLD_SOURCE}/tools/troupe")
target_link_libraries(guides PRIVATE troupe::testing troupe::sqlite PostgreSQL::PostgreSQL)
target_precompile_headers(guides PRIVATE <doctest/doctest.h> <troupe/troupe.hpp>)
