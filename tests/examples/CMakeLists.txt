# The tests that are part of an example. They are built here, so that they are not installed as example programs.
set(rides "${PROJECT_SOURCE_DIR}/examples/rides")
troupe_add_test(rides SOURCES "${rides}/unit_test.cpp" "${rides}/simulation_test.cpp"
  LINKS troupe_static_testing troupe_static_virtual_actors LABEL slow)
troupe_add_idl(troupe_test_rides "${rides}/rides.capnp")

set(inference "${PROJECT_SOURCE_DIR}/examples/inference")
troupe_add_test(inference SOURCES "${inference}/simulation_test.cpp" LINKS troupe_static_testing LABEL slow)
troupe_add_idl(troupe_test_inference "${inference}/inference.capnp")
