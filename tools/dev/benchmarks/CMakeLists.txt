# Benchmarks, enabled by TROUPE_BENCHMARKS. Use tools/dev/bench to configure, build and run them. Benchmarks whose
# optional dependencies are not installed are skipped; the rest of the build does not need those dependencies.
add_custom_target(benchmarks)

find_package(benchmark QUIET)
if(benchmark_FOUND)
  troupe_add_tool(routing_bench SOURCES routing_bench.cpp LINKS troupe_router_calls benchmark::benchmark)
  add_dependencies(benchmarks routing_bench)
else()
  message(STATUS "Skipping routing_bench: libbenchmark-dev is not installed")
endif()

# Adds a benchmark that consists of the schema <name>.capnp, the replica bench_<name>_server, and the driver
# bench_<name>, which starts the replicas and calls them.
function(troupe_add_replica_benchmark name)
  add_library(${name}_idl STATIC)
  troupe_add_idl(${name}_idl ${name}.capnp)
  target_link_libraries(${name}_idl PUBLIC troupe_static_troupe)
  troupe_add_tool(bench_${name}_server SOURCES bench_${name}_server.cpp LINKS ${name}_idl)
  troupe_add_tool(bench_${name}
    SOURCES bench_${name}.cpp
    LINKS ${name}_idl local_cluster troupe_load CLI11::CLI11)
  add_dependencies(bench_${name} bench_${name}_server)
  add_dependencies(benchmarks bench_${name})
endfunction()

# Adds a benchmark that starts examples/hello and calls it.
function(troupe_add_hello_benchmark name)
  troupe_add_tool(${name}
    SOURCES ${name}.cpp
    LINKS troupe_static_troupe local_cluster troupe_load CLI11::CLI11)
  troupe_add_idl(${name} "${PROJECT_SOURCE_DIR}/examples/hello/hello.capnp")
  target_compile_definitions(${name} PRIVATE TROUPE_HELLO_EXAMPLE="${PROJECT_SOURCE_DIR}/examples/hello")
  add_dependencies(${name} hello_greeter)
  add_dependencies(benchmarks ${name})
endfunction()

add_subdirectory(actors)
add_subdirectory(dashboard)
add_subdirectory(echo)
add_subdirectory(failover)
add_subdirectory(graph)
add_subdirectory(hotel)
add_subdirectory(connections)
add_subdirectory(load)
add_subdirectory(load_balancing)
add_subdirectory(membership)
add_subdirectory(open_streams)
add_subdirectory(proxies)
