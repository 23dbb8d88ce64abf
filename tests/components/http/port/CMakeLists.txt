troupe_add_test(http_port SOURCES executor_test.cpp limits_test.cpp loop_queue_test.cpp LINKS troupe_static_http)
