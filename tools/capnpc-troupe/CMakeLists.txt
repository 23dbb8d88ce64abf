# The schema compiler's plugin: `capnp compile -ocapnpc-troupe`. It links modules without CAF only, as the module
# `node` is built with what it generates.
troupe_add_tool(capnpc-troupe
  SOURCES
    capabilities.cpp
    emit.cpp
    main.cpp
    model.cpp
    names.cpp
    types.cpp
  LINKS troupe_security_authorization troupe_balancing troupe_wire troupe_rpc troupe_base CapnProto::capnp)
troupe_optimize_lightly(capnpc-troupe)
# What troupe_add_idl calls it, here as in an outside project.
add_executable(troupe::capnpc-troupe ALIAS capnpc-troupe)

troupe_install(TARGETS capnpc-troupe EXPORT troupe RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")
