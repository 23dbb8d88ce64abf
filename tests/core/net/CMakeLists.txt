# The tests link troupe_runtime because it provides the event loop that they run on.
troupe_add_test(net
  SOURCES
    transport_socket_test.cpp
    connector_test.cpp
    datagram_socket_test.cpp
    keepalive_test.cpp
    connection_test.cpp
    listener_test.cpp
    unix_socket_test.cpp
    socket_test.cpp
    timer_test.cpp
    tls_test.cpp
  LINKS certificate_authority troupe_runtime troupe_net OpenSSL::Crypto
  SECONDS 120
  SUITES slow)
