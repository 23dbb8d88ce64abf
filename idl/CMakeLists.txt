# troupe_idl: what Cap'n Proto's own C++ plugin makes of idl/troupe, included as <troupe/call.capnp.h>.
# Adding a schema: put its name in the list.
set(schemas annotations call gossip recording admin gateway stored)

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

# They import each other: one run for all. By the variables, as Debian's target CapnProto::capnp_tool names
# a file that is not there.
file(MAKE_DIRECTORY "${generated_root}")
add_custom_command(
  OUTPUT ${generated_sources} ${generated_headers}
  COMMAND "${CAPNP_EXECUTABLE}" compile
    "-o${CAPNPC_CXX_EXECUTABLE}:${generated_root}"
    "--src-prefix=${CMAKE_CURRENT_SOURCE_DIR}" -I "${CMAKE_CURRENT_SOURCE_DIR}" ${schema_files}
  DEPENDS ${schema_files}
  COMMENT "Compiling the schemas in idl/troupe"
  VERBATIM)

add_library(troupe_idl STATIC ${generated_sources})
target_sources(troupe_idl PUBLIC
  FILE_SET HEADERS BASE_DIRS "${generated_root}" FILES ${generated_headers})
target_compile_features(troupe_idl PUBLIC cxx_std_20)
# The generated code of an interface needs capnp-rpc, even where its RPC is never used.
target_link_libraries(troupe_idl PUBLIC CapnProto::capnp CapnProto::capnp-rpc)
# Generated code is included as a system's: its warnings are not ours.
set_target_properties(troupe_idl PROPERTIES SYSTEM ON CXX_CLANG_TIDY "")

# The schemas lie beside the headers, where `import "/troupe/annotations.capnp"` looks.
troupe_install(FILES ${generated_headers} ${schema_files} DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe")
