add_library(shop_api INTERFACE)
troupe_add_idl(shop_api shop.capnp)

add_executable(shop_cart cart.cpp)
target_link_libraries(shop_cart PRIVATE shop_api troupe::troupe)

add_executable(shop_inventory inventory.cpp)
target_link_libraries(shop_inventory PRIVATE shop_api troupe::troupe)

add_executable(shop_payment payment.cpp)
target_link_libraries(shop_payment PRIVATE shop_api troupe::troupe)

add_executable(shop_office office.cpp)
target_link_libraries(shop_office PRIVATE shop_api troupe::troupe)

add_executable(shop_buy buy.cpp)
target_link_libraries(shop_buy PRIVATE shop_api troupe::troupe)
