cmake_minimum_required(VERSION 3.25)
include(ChooseCompiler.cmake)
project(starter LANGUAGES CXX)

find_package(troupe REQUIRED)

# The code generated from the schema, compiled once and shared by all targets below.
add_library(api INTERFACE)
troupe_add_idl(api greeter.capnp)

add_executable(greeter greeter.cpp)
# troupe::monitoring serves /metrics, /live and /ready.
target_link_libraries(greeter PRIVATE api troupe::troupe troupe::monitoring)

add_executable(greet greet.cpp)
target_link_libraries(greet PRIVATE api troupe::troupe)

enable_testing()
add_executable(greeter_test greeter_test.cpp)
target_link_libraries(greeter_test PRIVATE api troupe::testing)
add_test(NAME greeter COMMAND greeter_test)
