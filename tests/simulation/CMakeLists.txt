# The membership protocol and the router core, simulated in virtual time.
troupe_add_test(simulation
  SOURCES
    membership_test.cpp
    policy_replication_test.cpp
    routing_test.cpp
  LINKS troupe_simulator troupe_router_calls troupe_membership_swim
  LABEL long OPTIMIZED SECONDS 180)

# Tests of the simulator itself: its queues must match queueing theory, its baseline policies must match their papers,
# and its invariant checker must detect violations.
troupe_add_test(simulator
  SOURCES
    baselines_test.cpp
    membership_scenario_test.cpp
    option_names_test.cpp
    published_results_test.cpp
    server_test.cpp
    simulator_test.cpp
    invariant_checker_test.cpp
  LINKS troupe_simulator
  LABEL long OPTIMIZED SECONDS 600)

# Overload control with the real router and admission cores, in virtual time.
troupe_add_test(overload
  SOURCES
    do_no_harm_test.cpp
    overload_test.cpp
    random_workload.cpp
  LINKS troupe_simulator
  LABEL long OPTIMIZED SECONDS 600)

# Overload control in graphs of services, with real nodes in virtual time.
troupe_add_test(call_graph
  SOURCES
    call_graph.cpp
    call_graph_test.cpp
  LINKS troupe_static_testing
  LABEL long SECONDS 900)
troupe_add_idl(troupe_test_call_graph call_graph.capnp)

# The simulator's command line, which `tools/dev/bench sim` runs.
add_test(NAME sim_balance COMMAND troupe_sim balance control --quick)
add_test(NAME sim_membership COMMAND troupe_sim membership --schedules 1)
foreach(name sim_balance sim_membership)
  troupe_configure_test(${name} LABEL long NEEDS troupe_sim)
endforeach()
