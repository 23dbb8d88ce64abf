# There is one doctest program per module of framework/src, plus the end-to-end tests. Each program is one CTest test.
# To run one, use `tools/test -R router`.
find_package(doctest REQUIRED)
include(TroupeTests.cmake)

foreach(directory
    schemas base rpc streaming security membership/swim balancing router/retry sharding router/core
    admission storage wire net http runtime router server membership api values virtual_actors reflection gateway
    node event_loops testing protobuf gateway/openapi dashboard/core virtual_actors/push virtual_actors/popular
    interceptors guides examples tools simulation layering checks setup budget end_to_end/exhaustion end_to_end/cluster
    end_to_end/partition end_to_end/pods end_to_end/package end_to_end/documentation end_to_end/page end_to_end/interop
    attach compatibility reported)
  add_subdirectory(${directory})
endforeach()

# These programs start real nodes, and run a second time with four event loops in each. To run any other test in that
# way, set the environment variable yourself.
foreach(name api gateway interceptors node testing virtual_actors)
  # The random schedules of virtual actors take long, and use no event loop.
  add_test(NAME ${name}_4_loops COMMAND troupe_test_${name} "--source-file-exclude=*/virtual_actors/schedule_test.cpp")
  troupe_configure_test(${name}_4_loops LABEL loops SECONDS 240 NEEDS troupe_test_${name} ENVIRONMENT TROUPE_EVENT_LOOPS=4)
endforeach()
