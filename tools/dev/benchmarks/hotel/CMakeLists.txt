# The hotel application on Troupe and on gRPC; see README.md.
find_package(PostgreSQL REQUIRED)
find_package(OpenSSL REQUIRED)
add_library(hotel_logic STATIC logic/catalog.cpp logic/database.cpp)
troupe_set_warnings(hotel_logic)
target_link_libraries(hotel_logic PUBLIC PostgreSQL::PostgreSQL OpenSSL::Crypto)

# Adds the programs hotel_troupe_v<version> and hotel_actors_v<version>, built from the schemas in the two files.
function(add_hotel_version version hotel_schema rooms_schema)
  add_library(hotel_idl_v${version} STATIC)
  troupe_add_idl(hotel_idl_v${version} "${hotel_schema}" "${rooms_schema}")
  target_compile_definitions(hotel_idl_v${version} PUBLIC HOTEL_VERSION=${version})
  target_link_libraries(hotel_idl_v${version} PUBLIC troupe::troupe troupe::gateway troupe::dashboard)
  troupe_add_tool(hotel_troupe_v${version} SOURCES troupe/main.cpp LINKS hotel_idl_v${version} hotel_logic)
  troupe_add_tool(hotel_actors_v${version}
    SOURCES soak/actor_reservations.cpp
    LINKS hotel_idl_v${version} troupe::postgres)
  add_dependencies(benchmarks hotel_troupe_v${version} hotel_actors_v${version})
endfunction()

# The soak test upgrades from version 1, whose schemas lack the marked fields.
foreach(schema troupe/hotel.capnp soak/rooms.capnp)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${schema})
  file(READ ${schema} text)
  string(REGEX REPLACE "[^\n]*# since version 2\n" "" text "${text}")
  file(CONFIGURE OUTPUT v1/${schema} CONTENT "${text}" @ONLY)
endforeach()
add_hotel_version(1 "${CMAKE_CURRENT_BINARY_DIR}/v1/troupe/hotel.capnp" "${CMAKE_CURRENT_BINARY_DIR}/v1/soak/rooms.capnp")
add_hotel_version(2 troupe/hotel.capnp soak/rooms.capnp)

if(TROUPE_GRPC)
  add_subdirectory(grpc)
endif()
