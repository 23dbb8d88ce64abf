troupe_add_test(retry
  SOURCES
    retry_policy_test.cpp
    retry_test.cpp
    throttle_test.cpp
  LINKS troupe_router_retry)
