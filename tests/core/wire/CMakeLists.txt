troupe_add_test(wire
  SOURCES
    annotations_test.cpp
    call_test.cpp
    chunks_test.cpp
    error_details_test.cpp
    features_test.cpp
    frame_test.cpp
    hello_test.cpp
    message_builder_test.cpp
    message_test.cpp
    metadata_test.cpp
    pool_allocator_test.cpp
    control_frames_test.cpp
    stream_scheduler_test.cpp
    stream_test.cpp
    validation_test.cpp
  LINKS troupe_wire
  OPTIMIZED SECONDS 120
  SUITES slow)
target_compile_definitions(troupe_test_wire PRIVATE TROUPE_IDL="${PROJECT_SOURCE_DIR}/idl/troupe")
# call_test.cpp replaces the global operator new, so it is compiled separately.
set_source_files_properties(call_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
