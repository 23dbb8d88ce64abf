troupe_add_test(security
  SOURCES
    credentials_test.cpp
    keyring_command_test.cpp
    keyring_test.cpp
  LINKS certificate_authority troupe_net_security OpenSSL::Crypto)
