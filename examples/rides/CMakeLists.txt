add_library(rides_api INTERFACE)
troupe_add_idl(rides_api rides.capnp)

add_executable(rides_server server.cpp)
# troupe::monitoring serves /metrics and exports spans.
target_link_libraries(rides_server PRIVATE rides_api troupe::troupe troupe::sqlite troupe::monitoring)
