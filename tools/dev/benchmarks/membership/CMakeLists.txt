# Membership convergence and overhead of 64 Troupe nodes, compared with 64 Serf agents.
troupe_add_tool(bench_membership_node SOURCES bench_membership_node.cpp LINKS troupe_static_troupe)
troupe_add_tool(bench_membership
  SOURCES bench_membership.cpp fleet.cpp network.cpp
  LINKS troupe_base troupe_net troupe_actors CLI11::CLI11)
add_dependencies(bench_membership bench_membership_node)
add_dependencies(benchmarks bench_membership)

# Gossip ping latency of a node that is saturated with calls.
troupe_add_tool(bench_gossip_delay
  SOURCES bench_gossip_delay.cpp
  LINKS troupe_static_troupe local_cluster troupe_load CLI11::CLI11)
troupe_add_idl(bench_gossip_delay "${PROJECT_SOURCE_DIR}/examples/hello/hello.capnp")
target_compile_definitions(bench_gossip_delay PRIVATE TROUPE_HELLO_EXAMPLE="${PROJECT_SOURCE_DIR}/examples/hello")
add_dependencies(bench_gossip_delay hello_greeter)
add_dependencies(benchmarks bench_gossip_delay)
