# The demo executable, which tools/demo builds and runs.
troupe_add_tool(troupe-demo
  SOURCES incidents.cpp live_view.cpp main.cpp output.cpp report.cpp fixture.cpp tick_reader.cpp
  LINKS local_cluster troupe_cluster_view troupe_load CLI11::CLI11 nlohmann_json::nlohmann_json)
troupe_optimize_lightly(troupe-demo)
# Reuse the object files of the examples' stubs. Linking their libraries would pull in the shared Troupe library.
foreach(stubs feed_api_idl search_api_idl)
  target_sources(troupe-demo PRIVATE $<TARGET_OBJECTS:${stubs}>)
  target_include_directories(troupe-demo SYSTEM PRIVATE $<TARGET_PROPERTY:${stubs},INTERFACE_INCLUDE_DIRECTORIES>)
  add_dependencies(troupe-demo ${stubs})
endforeach()
target_compile_definitions(troupe-demo PRIVATE TROUPE_SEARCH_EXAMPLE="${PROJECT_SOURCE_DIR}/examples/search")

# These targets build only the programs that the demo runs, without and with --dashboard.
add_custom_target(demo)
add_dependencies(demo troupe-demo feed_ticker search_shard search_front)
if(TARGET troupe-gateway AND TARGET troupe_static_dashboard)
  add_custom_target(demo_dashboard)
  add_dependencies(demo_dashboard demo troupe-gateway)
else()
  add_custom_target(demo_dashboard
    COMMAND "${CMAKE_COMMAND}" -E echo "troupe::dashboard is not available; install its dependencies"
    COMMAND "${CMAKE_COMMAND}" -E false VERBATIM)
endif()
