# The test adds this directory to a project from `troupe new`.
add_executable(backend backend.cpp)
troupe_add_idl(backend backend.capnp)
target_link_libraries(backend PRIVATE troupe::monitoring troupe::postgres)
install(TARGETS backend)
