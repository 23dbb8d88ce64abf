troupe_add_test(logging
  SOURCES
    log_formatter_test.cpp
    stderr_sink_test.cpp
  LINKS troupe_static_troupe)
