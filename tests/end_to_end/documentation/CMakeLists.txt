# What the README and the examples say to type. It starts clusters, so it runs alone.
add_test(NAME documentation
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/typed_lines.sh" "${PROJECT_SOURCE_DIR}" "$<TARGET_FILE_DIR:troupe_command>"
    README.md examples/bank/README.md
    examples/hello/README.md examples/policy/README.md examples/search/README.md examples/shop/README.md)
troupe_limit_test(documentation LABEL cluster SECONDS 120)
set_tests_properties(documentation PROPERTIES RUN_SERIAL ON)

# With the Troupe that the test `package` has installed.
add_test(NAME tutorial
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/typed_lines.sh" "${PROJECT_SOURCE_DIR}"
    "${PROJECT_BINARY_DIR}/tests/end_to_end/package/prefix/bin" framework/docs/tutorial.md)
troupe_limit_test(tutorial LABEL package SECONDS 240)
set_tests_properties(documentation tutorial PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(tutorial PROPERTIES FIXTURES_REQUIRED installed PROCESSORS 2
  ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER};CXXFLAGS=${CMAKE_CXX_FLAGS}")

find_program(mkdocs mkdocs)
if(mkdocs)
  add_test(NAME site COMMAND "${mkdocs}" build --strict --config-file "${PROJECT_SOURCE_DIR}/tools/packaging/site/mkdocs.yml"
    --site-dir "${CMAKE_CURRENT_BINARY_DIR}/site")
  troupe_limit_test(site LABEL style)
else()
  message(STATUS "The site is not tested: mkdocs is not installed (tools/test --all does it)")
endif()

find_program(promtool promtool)
if(promtool)
  add_test(NAME monitoring_config COMMAND "${promtool}" check rules --lint-fatal "${PROJECT_SOURCE_DIR}/examples/monitoring/rules.yml")
  troupe_limit_test(monitoring_config SECONDS 30)
  add_test(NAME monitoring_rules COMMAND "${promtool}" test rules "${PROJECT_SOURCE_DIR}/examples/monitoring/rules_test.yml")
  troupe_limit_test(monitoring_rules SECONDS 30)
else()
  message(STATUS "The rules of examples/monitoring are not tested: promtool is not installed (tools/test --all does it)")
endif()
