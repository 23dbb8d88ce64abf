troupe_add_test(authorization
  SOURCES
    authorization_policy_test.cpp
    authorizer_test.cpp
  LINKS troupe_server_authorization)
