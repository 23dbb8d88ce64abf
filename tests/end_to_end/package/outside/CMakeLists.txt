# An external project that uses an installed Troupe, and also uses Cap'n Proto directly.
cmake_minimum_required(VERSION 3.25)
project(outside LANGUAGES CXX)

if(capnproto_first)
  enable_language(C)  # CapnProto's package file needs C
  find_package(CapnProto REQUIRED)
endif()
find_package(troupe REQUIRED COMPONENTS caf)
find_package(CapnProto REQUIRED)
find_package(doctest REQUIRED)

# The schemas are compiled once and shared by all targets that link this library.
add_library(shop_idl INTERFACE)
troupe_add_idl(shop_idl
  idl/common/money.capnp idl/stock/desk.capnp idl/bills/desk.capnp idl/orders/desk.capnp IMPORT_DIRS idl)
troupe_add_idl(shop_idl idl/common/money.capnp IMPORT_DIRS idl)  # Listing a schema again has no effect.

add_executable(shop_server shop.cpp)
target_link_libraries(shop_server PRIVATE shop_idl troupe::troupe)

add_library(shop_client SHARED client.cpp)
target_link_libraries(shop_client PRIVATE shop_idl troupe::troupe)

# An object library with its own schema. A subdirectory adds a second schema to it.
add_library(receipt OBJECT receipt.cpp)
troupe_add_idl(receipt idl/receipt/paper.capnp)
target_link_libraries(receipt PRIVATE troupe::troupe)
add_subdirectory(idl/receipt)

add_executable(buy buy.cpp)
target_link_libraries(buy PRIVATE shop_client receipt)

enable_testing()
add_executable(shop_test shop_test.cpp client.cpp)
target_link_libraries(shop_test PRIVATE shop_idl troupe::troupe doctest::doctest)
add_test(NAME shop_test COMMAND shop_test)

# Find Troupe with pkg-config too. The .pc file must locate the install prefix by itself.
find_package(PkgConfig REQUIRED)
pkg_check_modules(troupe_by_pkg_config REQUIRED IMPORTED_TARGET troupe)
add_executable(pkg_config_user pkg_config_user.cpp)
target_link_libraries(pkg_config_user PRIVATE PkgConfig::troupe_by_pkg_config)

# The component troupe::caf must bring in CAF, with either way of finding Troupe.
pkg_check_modules(troupe_caf_by_pkg_config REQUIRED IMPORTED_TARGET troupe-caf)
add_executable(caf_user caf_user.cpp)
target_link_libraries(caf_user PRIVATE troupe::caf)
add_test(NAME caf_user COMMAND caf_user)
add_executable(caf_user_by_pkg_config caf_user.cpp)
target_link_libraries(caf_user_by_pkg_config PRIVATE PkgConfig::troupe_caf_by_pkg_config)

# With pkg-config, a macro accepts GCC.
foreach(target PkgConfig::troupe_by_pkg_config PkgConfig::troupe_caf_by_pkg_config)
  target_compile_definitions(${target} INTERFACE $<$<CXX_COMPILER_ID:GNU>:TROUPE_ALLOW_MISCOMPILED_CO_AWAIT>)
endforeach()

# These targets must fail to compile with either way of finding Troupe. install_and_use.cmake checks that.
add_library(missing_co_return OBJECT EXCLUDE_FROM_ALL missing_co_return.cpp)
target_link_libraries(missing_co_return PRIVATE troupe::troupe)
add_library(missing_co_return_by_pkg_config OBJECT EXCLUDE_FROM_ALL missing_co_return.cpp)
target_link_libraries(missing_co_return_by_pkg_config PRIVATE PkgConfig::troupe_by_pkg_config)
