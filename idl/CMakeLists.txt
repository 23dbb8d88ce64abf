# troupe_idl: the Cap'n Proto C++ code generated from idl/troupe. Include it as, for example, <troupe/call.capnp.h>.
# To add a schema, add its name to one of these lists. Only the public ones are installed. The schemas with value
# types, job and topics, are compiled in framework/CMakeLists.txt.
set(public_schemas annotations admin actor_admin)
set(schemas ${public_schemas} call gossip stored)

set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(generated_root "${CMAKE_CURRENT_BINARY_DIR}/generated")
set(generated_sources)
set(generated_headers)
set(schema_files)
foreach(schema IN LISTS schemas)
  list(APPEND schema_files "${CMAKE_CURRENT_SOURCE_DIR}/troupe/${schema}.capnp")
  list(APPEND generated_headers "${generated_root}/troupe/${schema}.capnp.h")
  list(APPEND generated_sources "${generated_root}/troupe/${schema}.capnp.c++")
endforeach()

# The schemas import each other, so one command compiles all of them. It uses the CAPNP_* variables because Debian's
# CapnProto::capnp_tool target points to a file that does not exist.
file(MAKE_DIRECTORY "${generated_root}")
add_custom_command(
  OUTPUT ${generated_sources} ${generated_headers}
  COMMAND "${CAPNP_EXECUTABLE}" compile
    "-o${CAPNPC_CXX_EXECUTABLE}:${generated_root}"
    "--src-prefix=${CMAKE_CURRENT_SOURCE_DIR}" -I "${CMAKE_CURRENT_SOURCE_DIR}" -I "${CAPNP_INCLUDE_DIRECTORY}"
    ${schema_files}
  DEPENDS ${schema_files}
  COMMENT "Compiling the schemas in idl/troupe"
  VERBATIM)

add_library(troupe_idl STATIC ${generated_sources})
target_sources(troupe_idl PUBLIC
  FILE_SET HEADERS BASE_DIRS "${generated_root}" FILES ${generated_headers})
target_compile_features(troupe_idl PUBLIC cxx_std_20)
# Code generated for an interface needs capnp-rpc, even if Cap'n Proto RPC is never used.
target_link_libraries(troupe_idl PUBLIC CapnProto::capnp CapnProto::capnp-rpc)
# Treat the generated headers as system headers to suppress their warnings.
set_target_properties(troupe_idl PROPERTIES SYSTEM ON CXX_CLANG_TIDY "")

# Install the schemas next to the headers, so that `import "/troupe/annotations.capnp"` finds them.
foreach(schema IN LISTS public_schemas)
  troupe_install(FILES "${generated_root}/troupe/${schema}.capnp.h" "troupe/${schema}.capnp"
    DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe")
  set_property(TARGET troupe_idl APPEND PROPERTY TROUPE_INSTALLED_HEADERS "${generated_root}/troupe/${schema}.capnp.h")
endforeach()
troupe_install(FILES troupe/protobuf.capnp troupe/topics.capnp DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe")
