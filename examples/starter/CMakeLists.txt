cmake_minimum_required(VERSION 3.25)
include(ChooseCompiler.cmake)
project(starter LANGUAGES CXX)

option(TROUPE_SANITIZERS "Detect memory errors, except in an optimized build type such as Release" ON)
find_package(troupe REQUIRED)

# The code generated from the schema, compiled once and shared by all targets below.
add_library(api INTERFACE)
troupe_add_idl(api greeter.capnp)

add_executable(greeter greeter.cpp)
# troupe::monitoring serves /metrics, /live and /ready.
target_link_libraries(greeter PRIVATE api troupe::troupe troupe::monitoring)
# The Dockerfile puts the installed programs into the image.
install(TARGETS greeter)

add_executable(greet greet.cpp)
target_link_libraries(greet PRIVATE api troupe::troupe)

enable_testing()
add_executable(greeter_test greeter_test.cpp)
target_link_libraries(greeter_test PRIVATE api troupe::testing)
add_test(NAME greeter COMMAND greeter_test)

# ctest builds the test itself, so that `troupe dev` does not rebuild it after each change.
set_target_properties(greeter_test PROPERTIES EXCLUDE_FROM_ALL ON)
add_test(NAME build COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" --target greeter_test)
set_tests_properties(build PROPERTIES FIXTURES_SETUP built)
set_tests_properties(greeter PROPERTIES FIXTURES_REQUIRED built)
