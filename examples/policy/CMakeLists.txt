add_library(policy_api INTERFACE)
troupe_add_idl(policy_api policy.capnp)

add_executable(policy_desk desk.cpp)
target_link_libraries(policy_desk PRIVATE policy_api troupe::troupe)

add_executable(policy_ask ask.cpp)
target_link_libraries(policy_ask PRIVATE policy_api troupe::troupe)
