# Tests of the OpenAPI generator that need no running gateway. This program does not link Cap'n Proto's JSON library,
# which shows that a schema can use $Json.name without it.
troupe_add_test(openapi
  SOURCES conformance_test.cpp document_test.cpp
  LINKS troupe_test_schemas troupe_static_gateway troupe_test_random_schema nlohmann_json::nlohmann_json
  SECONDS 120
  SUITES jsonschema)
