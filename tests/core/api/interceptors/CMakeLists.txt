troupe_add_test(interceptors
  SOURCES
    client_interceptor_test.cpp
    server_interceptor_test.cpp
  LINKS troupe_static_testing LOOPS)
troupe_add_idl(troupe_test_interceptors kiosk.capnp)
