troupe_add_test(compatibility
  SOURCES frames_test.cpp gossip_test.cpp store_test.cpp
  LINKS troupe_static_testing troupe_static_sqlite troupe_static_postgres ${TROUPE_SQLITE_TARGET}
  SECONDS 120
  SUITES postgres)
troupe_add_idl(troupe_test_compatibility account.capnp)
target_compile_definitions(troupe_test_compatibility PRIVATE
  FIXTURES_DIR="${CMAKE_CURRENT_SOURCE_DIR}/data" CURRENT_VERSION="${PROJECT_VERSION}")

add_subdirectory(library EXCLUDE_FROM_ALL)
troupe_skip_optimization(compatibility_library)
foreach(part sqlite backup postgres later_rows)
  add_test(NAME stored_data_${part}
    COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/stored_data_test.py" StoredData.test_${part})
  troupe_configure_test(stored_data_${part} LABEL extended SECONDS 180 NEEDS compatibility_library)
endforeach()
