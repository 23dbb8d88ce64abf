troupe_add_test(releases
  SOURCES bad_release_test.cpp rollout_rules_test.cpp
  LINKS troupe_static_gateway troupe_static_virtual_actors troupe_static_testing troupe_test_random_schema
  SECONDS 120
  SUITES slow)
troupe_add_idl(troupe_test_releases till.capnp purse.capnp)
target_compile_definitions(troupe_test_releases PRIVATE SCHEMA_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
