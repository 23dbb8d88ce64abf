troupe_add_test(security
  SOURCES
    ../../server/authorization/authorization_policy_test.cpp
    ../../server/authorization/authorizer_test.cpp
    credentials_test.cpp
    ../../membership/encryption/gossip_encryption_test.cpp
    keyring_command_test.cpp
    keyring_test.cpp
    ../../membership/encryption/packet_aead_test.cpp
  LINKS troupe_membership_encryption troupe_server_authorization troupe_membership_codec OpenSSL::Crypto)
