# The parts of troupe-attach that do no I/O. tests/end_to_end/interop tests the program.
troupe_add_test(attach
  SOURCES grpc_protocol_test.cpp orca_test.cpp request_metadata_test.cpp server_status_test.cpp
  LINKS attach_core)
