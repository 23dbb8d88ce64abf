# Membership convergence and overhead of 64 Troupe nodes, compared with 64 Serf agents.
troupe_add_tool(bench_membership_node SOURCES bench_membership_node.cpp LINKS troupe_static_troupe)
troupe_add_tool(bench_membership
  SOURCES bench_membership.cpp fleet.cpp network.cpp
  LINKS troupe_base troupe_net troupe_actors CLI11::CLI11)
add_dependencies(bench_membership bench_membership_node)
add_dependencies(benchmarks bench_membership)
