troupe_add_test(security
  SOURCES
    authorization/authorization_policy_test.cpp
    authorization/authorizer_test.cpp
    credentials_test.cpp
    gossip_encryption_test.cpp
    keyring_command_test.cpp
    keyring_test.cpp
    packet_aead_test.cpp
  LINKS troupe_security troupe_security_authorization troupe_membership_codec OpenSSL::Crypto)
