add_library(search_api INTERFACE)
troupe_add_idl(search_api search.capnp)

add_executable(search_shard shard.cpp click_ledger.cpp corpus.cpp index.cpp)
target_link_libraries(search_shard PRIVATE search_api troupe::troupe)

add_executable(search_front front.cpp corpus.cpp index.cpp)
target_link_libraries(search_front PRIVATE search_api troupe::troupe)

add_executable(search_ask ask.cpp)
target_link_libraries(search_ask PRIVATE search_api troupe::troupe)
