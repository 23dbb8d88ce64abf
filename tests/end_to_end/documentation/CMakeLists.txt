# Runs the commands that the documentation shows, one test per page; see run_page.py.
function(troupe_test_page name bin_dir)
  add_test(NAME ${name} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run_page.py" "${bin_dir}" ${ARGN})
endfunction()

set(tutorial write-a-service.md balance-load.md handle-failures.md)
list(TRANSFORM tutorial PREPEND "${PROJECT_SOURCE_DIR}/framework/docs/getting-started/")
file(GLOB_RECURSE pages CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/framework/docs/*.md" "${PROJECT_SOURCE_DIR}/examples/*.md")
list(APPEND pages "${PROJECT_SOURCE_DIR}/README.md" "${PROJECT_SOURCE_DIR}/.github/CONTRIBUTING.md")
list(REMOVE_ITEM pages ${tutorial})
# A page gets its test as soon as it has commands.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages})
foreach(page IN LISTS pages)
  file(STRINGS "${page}" commands REGEX "```(sh|console)")
  if(commands)
    file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}" "${page}")
    string(REPLACE "framework/docs/" "" name "docs:${name}")
    troupe_test_page(${name} "$<TARGET_FILE_DIR:troupe_command>" "${page}")
    troupe_configure_test(${name} LABEL docs)
  endif()
endforeach()

# The tutorial builds a project against the copy of Troupe that the test `package` has installed.
troupe_test_page(tutorial "${PROJECT_BINARY_DIR}/tests/end_to_end/package/prefix/bin" ${tutorial})
troupe_configure_test(tutorial LABEL package SECONDS 400)
set_tests_properties(tutorial PROPERTIES FIXTURES_REQUIRED installed PROCESSORS 2
  ENVIRONMENT "CXX=${CMAKE_CXX_COMPILER};CXXFLAGS=${CMAKE_CXX_FLAGS};${TROUPE_ACCEPT_COMPILER}")

find_program(mkdocs mkdocs)
if(mkdocs)
  add_test(NAME site COMMAND "${mkdocs}" build --strict
    --config-file "${PROJECT_SOURCE_DIR}/tools/dev/packaging/site/mkdocs.yml"
    --site-dir "${CMAKE_CURRENT_BINARY_DIR}/site")
  troupe_configure_test(site LABEL style)
else()
  troupe_skip_test(site style "it needs mkdocs (tools/test --all)")
endif()

find_program(promtool promtool)
if(promtool)
  add_test(NAME monitoring_config COMMAND "${promtool}" check rules --lint-fatal "${PROJECT_SOURCE_DIR}/examples/monitoring/rules.yml")
  troupe_configure_test(monitoring_config SECONDS 30)
  add_test(NAME monitoring_rules COMMAND "${promtool}" test rules "${PROJECT_SOURCE_DIR}/examples/monitoring/rules_test.yml")
  troupe_configure_test(monitoring_rules SECONDS 30)
else()
  troupe_skip_test(monitoring_rules unit "it needs promtool (tools/test --all)")
endif()
