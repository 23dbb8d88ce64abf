# Tests how tools/dev/lib/build.bash uses apt. tools/dev/packaging/test_debian tests the same on a real system.
add_test(NAME setup COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/setup_test.sh")
troupe_configure_test(setup LABEL style)

add_test(NAME compiler_choice COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compiler_test.sh")
troupe_configure_test(compiler_choice LABEL style)

add_test(NAME missing_library COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/missing_library_test.sh")
troupe_configure_test(missing_library LABEL style ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER}" ${TROUPE_ACCEPT_COMPILER})
