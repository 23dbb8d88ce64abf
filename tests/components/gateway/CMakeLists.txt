# This program links the dashboard, whose files are the largest responses that need no credentials.
troupe_add_test(gateway
  SOURCES
    authenticator_test.cpp
    backpressure_test.cpp
    counting_test.cpp
    drain_test.cpp
    end_user_test.cpp
    event_loops_test.cpp
    fairness_test.cpp
    gateway_test.cpp
    grpc/grpc_test.cpp
    grpc/metadata_test.cpp
    hostile_test.cpp
    https_test.cpp
    jwt/jwt_verifier_test.cpp
    http/openapi_test.cpp
    overload_test.cpp
    partial_messages_test.cpp
    proxy_test.cpp
    public_api_test.cpp
    http/reply_test.cpp
    http/request_headers_test.cpp
    http/typed_error_test.cpp
    http/upload_window_test.cpp
    rollout_test.cpp
    routes_test.cpp
    stream_memory_test.cpp
    streams_test.cpp
  LINKS troupe_test_schemas troupe_static_dashboard troupe_static_sqlite troupe_test_random_schema
    nlohmann_json::nlohmann_json OpenSSL::SSL nghttp2::nghttp2
  SECONDS 180 LOOPS
  SUITES slow curl pyjwt)
troupe_add_idl(troupe_test_gateway
  ../../guides/authentication.capnp ../../guides/metadata.capnp portal.capnp public_api.capnp routes.capnp)

troupe_add_test(gateway_without_dashboard SOURCES without_dashboard_test.cpp LINKS troupe_static_gateway)
