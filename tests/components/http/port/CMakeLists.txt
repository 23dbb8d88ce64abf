troupe_add_test(http_port SOURCES executor_test.cpp limits_test.cpp LINKS troupe_static_http)
