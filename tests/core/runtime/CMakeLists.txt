troupe_add_test(runtime
  SOURCES
    adaptive_executor_test.cpp
    batch_signal_test.cpp
    budget_test.cpp
    pinned_actor_test.cpp
    rate_limited_logger_test.cpp
    resource_limits_test.cpp
    inbox_test.cpp
    run_queue_test.cpp
    threads_test.cpp
    scheduler_lag_monitor_test.cpp
  LINKS troupe_runtime CAF::core spdlog::spdlog
  SECONDS 120)
