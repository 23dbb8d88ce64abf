troupe_add_test(admission
  SOURCES
    adaptive_limit_test.cpp
    admission_controller_test.cpp
    bottleneck_test.cpp
    overload_state_test.cpp
    restart_backoff_test.cpp
    rate_limiter_test.cpp
    request_queue_test.cpp
    request_times_test.cpp
    service_load_test.cpp
    stuck_detector_test.cpp
  LINKS troupe_admission
  SUITES slow)
