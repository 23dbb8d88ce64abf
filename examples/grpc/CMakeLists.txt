add_executable(grpc_prices prices.cpp)
troupe_add_idl(grpc_prices prices.proto)
target_link_libraries(grpc_prices PRIVATE troupe::troupe)
