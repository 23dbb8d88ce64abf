add_library(bank_idl STATIC)
troupe_add_idl(bank_idl bank.capnp)
target_link_libraries(bank_idl PUBLIC troupe::troupe)

add_executable(bank_branch branch.cpp)
target_link_libraries(bank_branch PRIVATE bank_idl troupe::sqlite $<TARGET_NAME_IF_EXISTS:troupe::postgres>)
