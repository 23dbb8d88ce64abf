troupe_add_test(dashboard
  SOURCES dashboard_test.cpp
  LINKS troupe_test_schemas troupe_static_dashboard nlohmann_json::nlohmann_json LOOPS)
