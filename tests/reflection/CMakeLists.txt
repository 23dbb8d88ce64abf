troupe_add_test(reflection
  SOURCES
    dynamic_client_test.cpp
    interface_view_test.cpp
    json_test.cpp
    json_encoder_test.cpp
    schema_validation_test.cpp
    redaction_test.cpp
  LINKS troupe_static_troupe CapnProto::capnp-json
  SECONDS 120)
troupe_add_idl(troupe_test_reflection desk.capnp vault.capnp ../api/lab.capnp)
