# Checks that the sources follow the module dependencies declared in framework/layers.txt.
find_program(TROUPE_PYTHON python3 REQUIRED)
add_test(NAME layering COMMAND "${TROUPE_PYTHON}" -B "${PROJECT_SOURCE_DIR}/tools/dev/checks/layers.py")
troupe_configure_test(layering LABEL style)

add_test(NAME layering_self_test COMMAND sh "${CMAKE_CURRENT_SOURCE_DIR}/self_test.sh")
troupe_configure_test(layering_self_test LABEL style)
