# Tests of the dashboard's core, in virtual time. The browser tests are in tests/end_to_end/page.
troupe_add_test(dashboard_core
  SOURCES gateway_problems_test.cpp history_test.cpp problems_test.cpp rollout_problems_test.cpp
  LINKS troupe_dashboard_core nlohmann_json::nlohmann_json
  SUITES slow)
