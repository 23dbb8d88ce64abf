# Goodput of an overloaded call graph, for Troupe and gRPC.
add_library(graph_load STATIC graph_load.cpp)
troupe_set_warnings(graph_load)
target_link_libraries(graph_load PUBLIC troupe_load CLI11::CLI11)

troupe_add_replica_benchmark(graph)
target_link_libraries(bench_graph PRIVATE graph_load)
add_custom_target(bench_graphs DEPENDS bench_graph)

if(TROUPE_GRPC)
  troupe_add_grpc(graph_grpc graph.proto)
  troupe_add_tool(grpc_graph SOURCES grpc_graph.cpp LINKS graph_grpc graph_load)
  add_dependencies(benchmarks grpc_graph)
  add_dependencies(bench_graphs grpc_graph)
endif()
