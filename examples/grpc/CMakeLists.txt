# In your own project, keep the rule that already runs protoc, and link its library instead of grpc_prices_api.
troupe_add_grpc(grpc_prices_api prices.proto)

add_executable(grpc_facade facade.cpp)
troupe_add_idl(grpc_facade prices.capnp)
target_link_libraries(grpc_facade PRIVATE grpc_prices_api troupe::troupe)
