troupe_add_test(popular
  SOURCES
    cost_test.cpp
    crashes_test.cpp
    durability_test.cpp
    items_test.cpp
    messages_test.cpp
    mistakes_test.cpp
    reads_test.cpp
    room_test.cpp
    tracing_test.cpp
    visibility_test.cpp
  LINKS troupe_static_testing troupe_static_virtual_actors nlohmann_json::nlohmann_json
  OPTIMIZED SECONDS 360
  SUITES slow)
troupe_add_idl(troupe_test_popular popular.capnp)
