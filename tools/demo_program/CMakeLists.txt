# What tools/demo runs.
troupe_add_tool(troupe-demo
  SOURCES incidents.cpp live_view.cpp main.cpp report.cpp fixture.cpp tick_reader.cpp
  LINKS troupe_static_gateway local_cluster troupe_load CLI11::CLI11 nlohmann_json::nlohmann_json)
troupe_optimize_lightly(troupe-demo)
troupe_add_idl(troupe-demo
  "${PROJECT_SOURCE_DIR}/examples/feed/feed.capnp" "${PROJECT_SOURCE_DIR}/examples/search/search.capnp")
target_compile_definitions(troupe-demo PRIVATE TROUPE_SEARCH_EXAMPLE="${PROJECT_SOURCE_DIR}/examples/search")
add_dependencies(demo troupe-demo feed_ticker search_shard search_front)
