# This program does not link the gateway.
troupe_add_test(monitoring
  SOURCES custom_spans_test.cpp health_test.cpp metrics_test.cpp otel_variables_test.cpp trace_export_test.cpp
    traces_test.cpp
  LINKS troupe_test_schemas troupe_static_monitoring troupe_static_sqlite nlohmann_json::nlohmann_json OpenSSL::SSL
    nghttp2::nghttp2
  SECONDS 120 LOOPS
  SUITES slow promtool opentelemetry)
troupe_add_idl(troupe_test_monitoring ../../guides/custom_metrics.capnp ../../guides/metadata.capnp)
