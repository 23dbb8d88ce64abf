troupe_add_test(gossip_codec
  SOURCES
    gossip_codec_test.cpp
  LINKS troupe_membership_codec)
