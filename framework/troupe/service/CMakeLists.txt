# What users write against: context, task, client, and what generated code stands on.
troupe_add_room(service
  HEADERS
    actor_home.hpp
    actor_key.hpp
    affinity.hpp
    application_error.hpp
    arguments.hpp
    async_mutex.hpp
    client.hpp
    context.hpp
    coroutine_host.hpp
    elsewhere.hpp
    generated.hpp
    inquiry.hpp
    interceptor.hpp
    interface.hpp
    reads_under_way.hpp
    resumption.hpp
    schedule.hpp
    service.hpp
    sink.hpp
    source.hpp
    state.hpp
    stream_response.hpp
    task.hpp
    threw.hpp
    upload.hpp
    virtual_actor.hpp
    when_all.hpp
    when_any.hpp
  SOURCES
    client.cpp
    context.cpp
    coroutine_host.cpp
    reads_under_way.cpp
  LINKS troupe::calling troupe::serving troupe::wire troupe::rpc troupe::base troupe::actor
    CapnProto::capnp CapnProto::capnp-rpc spdlog::spdlog)
