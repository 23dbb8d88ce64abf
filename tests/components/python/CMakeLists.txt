# The tests of the Python client run with pytest, against real processes.
if(NOT TARGET troupe_python_package)
  troupe_skip_test(python extended "it needs pybind11 (tools/test --all)")
  return()
endif()

set(TROUPE_PYTHON_TEST_SEED 1 CACHE STRING "The seed of the random schema in the tests of the Python client")
set(random_dir "${CMAKE_CURRENT_BINARY_DIR}/random")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS random_schema.py)
execute_process(COMMAND_ERROR_IS_FATAL ANY
  COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/random_schema.py" ${TROUPE_PYTHON_TEST_SEED} "${random_dir}")

troupe_add_tool(python_test_server SOURCES server.cpp LINKS troupe::virtual_actors)
troupe_add_idl(python_test_server shelf.capnp)
troupe_add_tool(python_test_server_v2 SOURCES v2/server.cpp LINKS troupe::troupe)
troupe_add_idl(python_test_server_v2 v2/shelf.capnp)
troupe_add_tool(python_random_server SOURCES "${random_dir}/server.cpp" LINKS troupe::troupe)
troupe_add_idl(python_random_server "${random_dir}/random.capnp")
set(servers python_test_server python_test_server_v2 python_random_server)
troupe_skip_optimization(${servers})

function(add_pytest name label)
  add_test(NAME ${name} WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
    COMMAND "${Python3_EXECUTABLE}" -B -m pytest -p no:cacheprovider --tb=short -rs ${ARGN})
  troupe_configure_test(${name} LABEL ${label} SECONDS 300 NEEDS troupe_python_package interop_probe_server ${servers}
    ENVIRONMENT "PYTHONPATH=${PROJECT_BINARY_DIR}/site-packages" "TROUPE_SEED=${TROUPE_PYTHON_TEST_SEED}" ${environment})
endfunction()

execute_process(COMMAND "${Python3_EXECUTABLE}" -c "import pytest" RESULT_VARIABLE lacks_pytest ERROR_QUIET)
if(lacks_pytest)
  troupe_skip_test(python extended "it needs pytest (tools/test --all)")
elseif(CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
  # The interpreter is not instrumented, so it must load the runtime first. It never frees everything at exit.
  set(runtime libasan.so)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    set(runtime libclang_rt.asan-${CMAKE_SYSTEM_PROCESSOR}.so)
  endif()
  execute_process(COMMAND "${CMAKE_CXX_COMPILER}" -print-file-name=${runtime}
    OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
  set(environment "LD_PRELOAD=${runtime}:libstdc++.so.6" ASAN_OPTIONS=detect_leaks=0 PYTHONMALLOC=malloc)
  add_pytest(python slow --capture=sys --ignore=tools_test.py --ignore=leak_test.py)
elseif(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  add_pytest(python extended --ignore=tools_test.py --ignore=leak_test.py)
  add_pytest(python_tools extended tools_test.py)
  add_pytest(python_leaks long leak_test.py)
  set_tests_properties(python_leaks PROPERTIES TIMEOUT 3600)
endif()
