# There is one doctest program per module of the framework, plus the end-to-end tests. Each program is one CTest test.
# To run one, use `tools/test -R router`.
find_package(doctest REQUIRED)
include(support/TroupeTests.cmake)

foreach(directory
    support/schemas core/base core/base/rpc core/wire core/wire/streaming core/wire/values core/admission core/balancing
    core/net/security core/net core/actors core/router/retry core/router/calls core/router core/membership/swim
    core/membership core/server core/api core/api/interceptors core/node core/node/event_loops core/node/exhaustion
    core/budget components/virtual_actors/sharding components/virtual_actors/storage components/virtual_actors
    components/virtual_actors/simulated
    components/virtual_actors/push components/virtual_actors/popular components/reflection components/http
    components/http/port components/monitoring components/gateway components/gateway/authorization
    components/gateway/protobuf components/gateway/openapi components/dashboard components/dashboard/core
    components/testing tools tools/attach tools/dev/checks tools/dev/checks/layering tools/dev/setup guides examples
    simulation end_to_end/cluster end_to_end/partition end_to_end/pods end_to_end/package end_to_end/documentation
    end_to_end/page end_to_end/interop compatibility reported)
  add_subdirectory(${directory})
endforeach()

# These programs start real nodes, and run a second time with four event loops in each. To run any other test in that
# way, set the environment variable yourself.
foreach(name api dashboard gateway gateway_authorization interceptors monitoring node simulated_actors testing
    virtual_actors)
  # The random schedules of virtual actors take long, and use no event loop.
  add_test(NAME ${name}_4_loops COMMAND troupe_test_${name} "--source-file-exclude=*/virtual_actors/schedule_test.cpp")
  troupe_configure_test(${name}_4_loops LABEL loops SECONDS 240 NEEDS troupe_test_${name} ENVIRONMENT TROUPE_EVENT_LOOPS=4)
endforeach()
