add_library(caf_api INTERFACE)
troupe_add_idl(caf_api spelling.capnp)

add_executable(caf_dictionary server.cpp)
target_link_libraries(caf_dictionary PRIVATE caf_api troupe::caf)

add_executable(caf_proofread proofread.cpp)
target_link_libraries(caf_proofread PRIVATE caf_api troupe::caf)
