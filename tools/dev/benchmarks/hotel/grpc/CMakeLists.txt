troupe_add_grpc(hotel_proto hotel.proto)
troupe_add_tool(hotel_grpc SOURCES main.cpp LINKS hotel_proto hotel_logic)
add_dependencies(benchmarks hotel_grpc)
