# Tests of real nodes in a small pod network; see tools/dev/lib/pod_network.py. If namespaces are not available, they
# print the reason and are skipped.

# Debian's Python packages work only with Debian's interpreter, which may not be the first one on the PATH.
find_program(system_python python3 HINTS /usr/bin)

# troupe_add_pod_test(<name> <script> [<argument>...])
function(troupe_add_pod_test name script)
  add_test(NAME pods_${name} COMMAND "${system_python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" ${ARGN})
  troupe_configure_test(pods_${name} LABEL cluster SECONDS 180
    ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tools/dev/lib")
endfunction()

troupe_add_pod_test(joining faults_test.py Joining)
troupe_add_pod_test(lost faults_test.py LostPods)
troupe_add_pod_test(unreachable_owner faults_test.py UnreachableOwner)
