troupe_add_test(traffic_policy
  SOURCES
    policy_exchange_test.cpp
    policy_store_test.cpp
  LINKS troupe_traffic_policy troupe_membership_codec)
