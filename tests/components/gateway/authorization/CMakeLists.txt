troupe_add_test(gateway_authorization
  SOURCES authorization_test.cpp
  LINKS troupe_test_schemas troupe_static_gateway troupe_static_virtual_actors OpenSSL::Crypto
  SECONDS 120 LOOPS)
troupe_add_idl(troupe_test_gateway_authorization guard.capnp)
