troupe_add_test(push
  SOURCES
    actor_stream_test.cpp
    topic_test.cpp
    typed_topic_test.cpp
  LINKS troupe_static_testing troupe_static_virtual_actors
  SECONDS 240
  SUITES slow)
troupe_add_idl(troupe_test_push push.capnp)
