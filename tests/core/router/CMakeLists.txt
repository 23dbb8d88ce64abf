troupe_add_test(router
  SOURCES
    call_error_test.cpp
    peer_connections_test.cpp
    open_actor_calls_test.cpp
    open_streams_test.cpp
    channel_impl_test.cpp
    shared_budgets_test.cpp
    upload_test.cpp
  LINKS troupe_router spdlog::spdlog
  SECONDS 120
  SUITES slow)
