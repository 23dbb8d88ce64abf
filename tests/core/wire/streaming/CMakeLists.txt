troupe_add_test(streaming
  SOURCES
    flow_control_test.cpp
    rebalancer_test.cpp
    resume_backoff_test.cpp
    resumption_policy_test.cpp
  LINKS troupe_wire_streaming)
