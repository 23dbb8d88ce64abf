# The tests that are part of an example. They are built here, so that they are not installed as example programs.
set(tickets "${PROJECT_SOURCE_DIR}/examples/tickets")
troupe_add_test(tickets SOURCES "${tickets}/simulation_test.cpp"
  LINKS troupe_static_testing troupe_static_virtual_actors LABEL slow)
troupe_add_idl(troupe_test_tickets "${tickets}/tickets.capnp")

set(inference "${PROJECT_SOURCE_DIR}/examples/inference")
troupe_add_test(inference SOURCES "${inference}/simulation_test.cpp" LINKS troupe_static_testing LABEL slow)
troupe_add_idl(troupe_test_inference "${inference}/inference.capnp")
