troupe_add_test(membership
  SOURCES
    gossip_actor_test.cpp
    inbound_streams_test.cpp
    keyring_manager_test.cpp
    seed_list_test.cpp
  LINKS troupe_traffic_policy troupe_membership troupe_router spdlog::spdlog
  SECONDS 120)
