troupe_add_test(encryption
  SOURCES
    gossip_encryption_test.cpp
    packet_aead_test.cpp
  LINKS troupe_membership_encryption troupe_membership_codec OpenSSL::Crypto)
