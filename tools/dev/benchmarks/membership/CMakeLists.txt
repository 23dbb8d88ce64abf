# The node program that bench_membership.py runs.
troupe_add_tool(bench_membership_node SOURCES bench_membership_node.cpp LINKS troupe_static_troupe)
troupe_add_idl(bench_membership_node "${PROJECT_SOURCE_DIR}/examples/hello/hello.capnp")
add_dependencies(benchmarks bench_membership_node)
