find_package(OpenSSL REQUIRED)
find_package(nlohmann_json REQUIRED)

add_library(tickets_api INTERFACE)
troupe_add_idl(tickets_api tickets.capnp)

add_executable(tickets_server server.cpp)
# troupe::monitoring serves /metrics and exports spans.
target_link_libraries(tickets_server
  PRIVATE tickets_api troupe::troupe troupe::sqlite troupe::monitoring OpenSSL::Crypto nlohmann_json::nlohmann_json)
