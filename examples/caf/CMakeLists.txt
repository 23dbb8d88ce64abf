add_executable(caf_plain plain.cpp)
target_link_libraries(caf_plain PRIVATE troupe::caf)  # only to get the same CAF as the others

add_library(caf_api INTERFACE)
troupe_add_idl(caf_api spelling.capnp CAF)

add_executable(caf_dictionary server.cpp)
target_link_libraries(caf_dictionary PRIVATE caf_api troupe::caf)

add_executable(caf_proofread proofread.cpp)
target_link_libraries(caf_proofread PRIVATE caf_api troupe::caf)

# The programs work with CAF 0.17 and 1.x. The newer version deprecates `request` in favor of `mail`.
set_property(TARGET caf_plain caf_proofread APPEND PROPERTY COMPILE_OPTIONS -Wno-deprecated-declarations)
