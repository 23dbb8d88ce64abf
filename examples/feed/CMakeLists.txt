add_library(feed_api INTERFACE)
troupe_add_idl(feed_api feed.capnp)

add_executable(feed_ticker ticker.cpp)
target_link_libraries(feed_ticker PRIVATE feed_api troupe::troupe)

add_executable(feed_appraise appraise.cpp)
target_link_libraries(feed_appraise PRIVATE feed_api troupe::troupe)

add_executable(feed_watch watch.cpp)
target_link_libraries(feed_watch PRIVATE feed_api troupe::troupe)
