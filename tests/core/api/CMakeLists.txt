troupe_add_test(api
  SOURCES
    admission_test.cpp
    chain_test.cpp
    co_await_test.cpp
    context_scope_test.cpp
    custom_metrics_test.cpp
    tracer_test.cpp
    offload_test.cpp
    handlers_test.cpp
    interceptor_test.cpp
    interface_test.cpp
    connection_pool_test.cpp
    connection_replacement_test.cpp
    derived_key_test.cpp
    lasting_waits_test.cpp
    misuse_test.cpp
    await_state_test.cpp
    stream_test.cpp
    task_test.cpp
    typed_error_test.cpp
    upload_test.cpp
    waits_test.cpp
    when_all_test.cpp
    zero_copy_test.cpp
  LINKS troupe_test_schemas troupe_static_testing
  SECONDS 120 LOOPS
  SUITES slow)
include(annotation_combinations.cmake)
write_annotation_combinations("${CMAKE_CURRENT_BINARY_DIR}/combinations.capnp")
set(_TROUPE_IDL_USES_PRECOMPILED OFF)
troupe_add_idl(troupe_test_api coins.capnp feed.capnp grown.capnp odd_names.capnp ring.capnp waits.capnp
  "${CMAKE_CURRENT_BINARY_DIR}/combinations.capnp")
