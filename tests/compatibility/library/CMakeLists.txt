# An application that uses everything that Troupe stores. It must build with the last release and with this tree, where
# tests/compatibility adds it as a subdirectory.
cmake_minimum_required(VERSION 3.25)
if(NOT TARGET troupe::troupe)
  project(library LANGUAGES CXX)
  find_package(troupe REQUIRED)
endif()

add_executable(compatibility_library library.cpp)
troupe_add_idl(compatibility_library library.capnp purse.capnp)
target_link_libraries(compatibility_library PRIVATE troupe::sqlite troupe::postgres)

add_executable(compatibility_unmigrated EXCLUDE_FROM_ALL unmigrated/main.cpp)
troupe_add_idl(compatibility_unmigrated unmigrated/purse.capnp)
target_link_libraries(compatibility_unmigrated PRIVATE troupe::sqlite troupe::postgres)
