# The event loop that the tests run on is the room actor's.
troupe_add_test(net
  SOURCES
    transport_socket_test.cpp
    connector_test.cpp
    datagram_socket_test.cpp
    keep_alive_test.cpp
    connection_test.cpp
    listener_test.cpp
    unix_socket_test.cpp
    socket_test.cpp
    timer_test.cpp
    tls_test.cpp
  LINKS troupe_runtime troupe_net OpenSSL::Crypto
  SECONDS 120)
