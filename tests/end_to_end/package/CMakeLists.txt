# Installs this build into a temporary prefix, then builds and runs an external project against it.
add_test(NAME package
  COMMAND "${CMAKE_COMMAND}"
    -D "build=${PROJECT_BINARY_DIR}"
    -D "outside=${CMAKE_CURRENT_SOURCE_DIR}/outside"
    -D "embedded=${CMAKE_CURRENT_SOURCE_DIR}/embedded"
    -D "source=${PROJECT_SOURCE_DIR}"
    -D "scratch=${CMAKE_CURRENT_BINARY_DIR}"
    -D "generator=${CMAKE_GENERATOR}"
    -D "compiler=${CMAKE_CXX_COMPILER}"
    -D "flags=${CMAKE_CXX_FLAGS}"
    -D "libdir=${CMAKE_INSTALL_LIBDIR}"
    -P "${CMAKE_CURRENT_SOURCE_DIR}/install_and_use.cmake")
troupe_configure_test(package LABEL package SECONDS 600 ENVIRONMENT ${TROUPE_ACCEPT_COMPILER})
set_tests_properties(package PROPERTIES PROCESSORS 2 FIXTURES_SETUP installed)

add_test(NAME shipped COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/installed_files.sh" "${CMAKE_CURRENT_BINARY_DIR}/prefix")
troupe_configure_test(shipped LABEL package)
set_tests_properties(shipped PROPERTIES FIXTURES_REQUIRED installed)
