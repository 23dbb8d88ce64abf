troupe_add_test(config
  SOURCES
    help_test.cpp
    options_test.cpp
    program_options_test.cpp
    registry_test.cpp
    traffic_policy_file_test.cpp
  LINKS troupe_test_schemas troupe_gateway_options troupe_static_troupe
  SUITES slow)

troupe_add_test(without_components SOURCES without_components_test.cpp LINKS troupe_static_troupe)
