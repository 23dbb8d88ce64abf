# Whole clusters of cores in virtual time.
troupe_add_test(simulation
  SOURCES
    membership_test.cpp
    routing_test.cpp
  LINKS troupe_simulator troupe_router_core troupe_membership_swim
  LABEL long OPTIMIZED SECONDS 180)

# The simulator itself: its queues against theory, its baselines against their papers, its rules against who breaks
# them.
troupe_add_test(simulator
  SOURCES
    baselines_test.cpp
    graphs_test.cpp
    membership_scenario_test.cpp
    option_names_test.cpp
    published_figures_test.cpp
    recorded_test.cpp
    server_test.cpp
    simulator_test.cpp
    invariant_checker_test.cpp
  LINKS troupe_simulator
  LABEL long OPTIMIZED SECONDS 180)

# Overload control with the real router and admission cores, in virtual time.
troupe_add_test(overload
  SOURCES
    do_no_harm_test.cpp
    overload_test.cpp
    random_workload.cpp
  LINKS troupe_simulator
  LABEL long OPTIMIZED SECONDS 240)
