# The code generator, a plugin for the schema compiler (`capnp compile -ocapnpc-troupe`). It links only modules that do
# not depend on CAF, because the module `node` is built from the generator's output.
troupe_add_tool(capnpc-troupe
  SOURCES
    actor_method.cpp
    actor_state.cpp
    capabilities.cpp
    capnp_classes.cpp
    emit.cpp
    emit_actor.cpp
    emit_caf.cpp
    emit_client.cpp
    emit_service.cpp
    emit_values.cpp
    error_type.cpp
    http_routes.cpp
    literals.cpp
    main.cpp
    marked_params.cpp
    model.cpp
    names.cpp
    standard_forms.cpp
    stream_position.cpp
    struct_graph.cpp
    templates.cpp
    types.cpp
    value_model.cpp
    value_names.cpp
  LINKS troupe_proto_layout troupe_reflection_fields troupe_server_authorization troupe_balancing troupe_wire
    troupe_base_rpc troupe_base CapnProto::capnp)
troupe_optimize_lightly(capnpc-troupe)
# troupe_add_idl uses this name, so that it works both in this tree and with the installed package.
add_executable(troupe::capnpc-troupe ALIAS capnpc-troupe)

troupe_install(TARGETS capnpc-troupe EXPORT troupe RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")
