# A project that embeds Troupe with FetchContent, and whose own targets and packages overlap with Troupe's.
cmake_minimum_required(VERSION 3.25)
project(embedding LANGUAGES C CXX)  # CapnProto's package file needs C

include(CTest)
include(FetchContent)
find_package(CapnProto REQUIRED)
add_custom_target(unit_tests)
add_custom_target(benchmarks)

FetchContent_Declare(troupe SOURCE_DIR "${troupe}")
FetchContent_MakeAvailable(troupe)

add_library(own SHARED own.cpp)
# An application links troupe::troupe. This test links only the smallest module, so that it builds quickly.
target_link_libraries(own PRIVATE troupe_base)
install(TARGETS own)
