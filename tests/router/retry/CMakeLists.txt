troupe_add_test(retry
  SOURCES
    retry_test.cpp
    throttle_test.cpp
  LINKS troupe_router_retry)
