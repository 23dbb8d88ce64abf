add_executable(hello_greeter greeter.cpp)
troupe_add_idl(hello_greeter hello.capnp)
target_link_libraries(hello_greeter PRIVATE troupe::troupe $<TARGET_NAME_IF_EXISTS:troupe::monitoring>)

add_executable(hello_greet greet.cpp)
troupe_add_idl(hello_greet hello.capnp)
target_link_libraries(hello_greet PRIVATE troupe::troupe)
