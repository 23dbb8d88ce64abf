# The tests of the Helm chart that need no cluster. tools/dev/packaging/test_kubernetes runs the one that does.
find_program(helm helm)
execute_process(COMMAND "${system_python}" -c "import grpc, yaml" RESULT_VARIABLE module_is_missing ERROR_QUIET)
if(NOT helm OR module_is_missing)
  troupe_skip_test(helm_chart cluster "it needs helm, python3-grpcio and python3-yaml (tools/test --all)")
  return()
endif()

add_test(NAME helm_chart COMMAND "${system_python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/chart_test.py")
troupe_configure_test(helm_chart LABEL cluster)
troupe_add_pod_test(helm_chart pods_test.py)
set_property(TEST helm_chart pods_helm_chart APPEND PROPERTY ENVIRONMENT "HELM=${helm}")
