# The demo executable, which tools/demo builds and runs.
troupe_add_tool(troupe-demo
  SOURCES incidents.cpp live_view.cpp main.cpp report.cpp fixture.cpp tick_reader.cpp
  LINKS troupe_static_dashboard local_cluster troupe_load CLI11::CLI11 nlohmann_json::nlohmann_json)
troupe_optimize_lightly(troupe-demo)
# Reuse the object files of the examples' stubs. Linking their libraries would pull in the shared Troupe library.
foreach(stubs feed_api_idl search_api_idl)
  target_sources(troupe-demo PRIVATE $<TARGET_OBJECTS:${stubs}>)
  target_include_directories(troupe-demo SYSTEM PRIVATE $<TARGET_PROPERTY:${stubs},INTERFACE_INCLUDE_DIRECTORIES>)
  add_dependencies(troupe-demo ${stubs})
endforeach()
target_compile_definitions(troupe-demo PRIVATE TROUPE_SEARCH_EXAMPLE="${PROJECT_SOURCE_DIR}/examples/search")
add_dependencies(demo troupe-demo feed_ticker search_shard search_front)
