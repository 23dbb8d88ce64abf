# Tests with real processes on the loopback interface. They are sensitive to timing, so they run serially.
troupe_add_test(cluster
  SOURCES
    actors_test.cpp
    command_test.cpp
    error_rate_test.cpp
    examples_test.cpp
    gateway_command_test.cpp
    gateway_test.cpp
    graph_test.cpp
    failover_test.cpp
    listeners_test.cpp
    manual_test.cpp
    monitoring_test.cpp
    rollout_test.cpp
    traffic_policy_test.cpp
    traffic_test.cpp
    security_test.cpp
    upgrade_test.cpp
    wait_test.cpp
    dev_workflow_test.cpp
  LINKS troupe_test_schemas troupe_static_gateway idl_check local_cluster troupe_load nlohmann_json::nlohmann_json
  LABEL cluster SECONDS 300 SERIAL
  SUITES extended curl postgres prometheus)
troupe_add_idl(troupe_test_cluster
  ../../../examples/feed/feed.capnp ../../../examples/hello/hello.capnp ../../../examples/search/search.capnp
  ../../../examples/shop/shop.capnp)
add_dependencies(troupe_test_cluster troupe_command bank_branch
  feed_ticker hello_greeter policy_desk policy_ask search_shard search_front shop_cart shop_inventory shop_office shop_payment)

troupe_add_tool(troupe_scripted_server SOURCES scripted_server.cpp LINKS idl_check)
troupe_add_tool(troupe_greeter_with_gateway SOURCES ../../../examples/hello/greeter.cpp LINKS troupe_static_gateway)
troupe_add_idl(troupe_greeter_with_gateway ../../../examples/hello/hello.capnp)
troupe_build_as_test_helper(troupe_scripted_server troupe_greeter_with_gateway)
add_dependencies(troupe_test_cluster troupe_scripted_server troupe_greeter_with_gateway)
