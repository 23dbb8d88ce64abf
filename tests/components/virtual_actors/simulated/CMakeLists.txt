# Virtual actors on whole nodes, in virtual time.
troupe_add_test(simulated_actors
  SOURCES
    actor_turns_test.cpp
    catalog_test.cpp
    handoff_test.cpp
    hooks_test.cpp
    interceptor_test.cpp
    keys_test.cpp
    many_callers_test.cpp
    migration_test.cpp
    nested_calls_test.cpp
    new_method_test.cpp
    ownership_test.cpp
    store_health_test.cpp
  LINKS troupe_static_testing troupe_static_virtual_actors
  SECONDS 300 LOOPS
  SUITES slow)
troupe_add_idl(troupe_test_simulated_actors keyed.capnp keys.capnp payer.capnp purses.capnp shelves.capnp tally.capnp
  ../cell.capnp ../../testing/lifecycle.capnp ../../../core/api/interceptors/kiosk.capnp)
