# The membership protocol and the router core, simulated in virtual time.
troupe_add_test(simulation
  SOURCES
    membership_test.cpp
    policy_replication_test.cpp
    routing_test.cpp
  LINKS troupe_simulator troupe_router_calls troupe_membership_swim
  LABEL simulation OPTIMIZED SECONDS 180)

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
  LABEL simulation OPTIMIZED SECONDS 600)

# Overload control in graphs of services, with real nodes in virtual time.
troupe_add_test(call_graph
  SOURCES
    call_graph.cpp
    call_graph_test.cpp
  LINKS troupe_static_testing
  LABEL long SECONDS 900)
troupe_add_idl(troupe_test_call_graph call_graph.capnp)

# Failover from many lost replicas, with real nodes in virtual time.
troupe_add_test(failover
  SOURCES failover_test.cpp
  LINKS troupe_static_testing
  LABEL simulation SECONDS 300)
troupe_add_idl(troupe_test_failover failover.capnp)

# Each scenario is a test of its thresholds. The quick ones use all seeds, and the others only the first.
set(quick_scenarios
  cold_start control criticality dead_method first_responses frozen goodput greedy hot_key metastability proxies
  rolling_restart rollout sinkhole sparse stalled starvation warm_up zones
  crash isolated leave pauses restart ten_of_1000 unreliable_network)
foreach(kind balance membership)
  file(GLOB files CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tools/dev/simulator/scenarios/${kind}/*.toml")
  list(FILTER files EXCLUDE REGEX "/key_rotation.toml$")  # It only names the test that covers it.
  foreach(file IN LISTS files)
    cmake_path(GET file STEM name)
    if(name IN_LIST quick_scenarios)
      add_test(NAME scenario_${name} COMMAND troupe_sim ${kind} ${name} --check --threads 1)
      troupe_configure_test(scenario_${name} LABEL simulation SECONDS 120 NEEDS troupe_sim)
    else()
      add_test(NAME scenario_${name} COMMAND troupe_sim ${kind} ${name} --check --threads 1 --seeds 1)
      troupe_configure_test(scenario_${name} LABEL long SECONDS 1800 NEEDS troupe_sim)
    endif()
    set_tests_properties(scenario_${name} PROPERTIES PROCESSORS 2)
  endforeach()
endforeach()

foreach(name missed_threshold schedules_of_commit)
  add_test(NAME sim_${name} COMMAND sh "${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.sh")
  troupe_configure_test(sim_${name} LABEL simulation SECONDS 180 NEEDS troupe_sim)
endforeach()
