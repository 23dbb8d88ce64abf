# The script of the `package` test. It installs Troupe and builds external projects against it, in a directory whose
# name contains a space. The install prefix and the builds are recreated on each run, so stale files cannot make the
# test pass.
cmake_minimum_required(VERSION 3.25)

set(prefix "${scratch}/prefix")
set(project "${scratch}/an outside project")
file(REMOVE_RECURSE "${prefix}" "${project}")
file(COPY "${outside}/" DESTINATION "${project}")

function(step)
  list(JOIN ARGN " " line)
  message(STATUS "${line}")
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY "${project}" COMMAND_ERROR_IS_FATAL ANY)
endfunction()

step("${CMAKE_COMMAND}" --install "${build}" --prefix "${prefix}")
set(ENV{PKG_CONFIG_PATH} "${prefix}/${libdir}/pkgconfig:$ENV{PKG_CONFIG_PATH}")
set(ENV{PATH} "${prefix}/bin:$ENV{PATH}")

# Builds the external project, runs its tests, starts its cluster and places an order.
function(build_and_use name compiler build_type)
  set(binary_dir "${project}/${name}")
  step("${CMAKE_COMMAND}" -S "${project}" -B "${binary_dir}" -G "${generator}"
    "-DCMAKE_PREFIX_PATH=${prefix}" "-DCMAKE_CXX_COMPILER=${compiler}" "-DCMAKE_CXX_FLAGS=${flags}"
    "-DCMAKE_BUILD_TYPE=${build_type}" ${ARGN})
  step("${CMAKE_COMMAND}" --build "${binary_dir}")
  step("${binary_dir}/pkg_config_user")
  foreach(target missing_co_return missing_co_return_by_pkg_config)
    execute_process(COMMAND "${CMAKE_COMMAND}" --build "${binary_dir}" --target ${target}
      RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
    if(status EQUAL 0 OR NOT output MATCHES "error:[^\n]*return-type")
      message(FATAL_ERROR "a handler without co_return must be a compile error (${target}):\n${output}")
    endif()
  endforeach()
  step("${CMAKE_CTEST_COMMAND}" --test-dir "${binary_dir}" --output-on-failure)
  file(COPY "${project}/cluster.toml" DESTINATION "${binary_dir}")
  step(troupe up "${binary_dir}")
  execute_process(COMMAND troupe ps -o json WORKING_DIRECTORY "${project}" OUTPUT_VARIABLE listing)
  string(JSON address GET "${listing}" nodes 0 address)
  execute_process(COMMAND "${binary_dir}/buy" "${address}" ann apples pears WORKING_DIRECTORY "${project}"
    OUTPUT_VARIABLE receipt RESULT_VARIABLE buy_status)
  step(troupe down)
  if(NOT buy_status EQUAL 0 OR NOT receipt STREQUAL "300 cents\n")
    message(FATAL_ERROR "buy printed '${receipt}' and exited with ${buy_status}, expected '300 cents' and 0")
  endif()
endfunction()

step("${prefix}/${libdir}/troupe/examples/hello/hello_greeter" --help)  # must find the shared library
execute_process(COMMAND ldd "${prefix}/${libdir}/troupe/examples/hello/hello_greeter" OUTPUT_VARIABLE libraries
  COMMAND_ERROR_IS_FATAL ANY)
if(libraries MATCHES "lib(pq|sqlite|krb5|gssapi|ldap|systemd)")
  message(FATAL_ERROR "the hello service loads a library that it does not use:\n${libraries}")
endif()

# If a program needs a component that it was not linked with, the error names that component.
execute_process(COMMAND "${prefix}/${libdir}/troupe/examples/shop/shop_cart" --metrics-listen 127.0.0.1:0
  TIMEOUT 10 RESULT_VARIABLE status ERROR_VARIABLE error_output)
if(NOT status EQUAL 1 OR NOT error_output MATCHES "link it with troupe::monitoring")
  message(FATAL_ERROR "a program without troupe::monitoring exited with ${status}: ${error_output}")
endif()

build_and_use("debug" "${compiler}" Debug)
build_and_use("release" "${compiler}" Release -Dcapnproto_first=ON)

foreach(script new_project.sh schema_builds.sh)
  step("${CMAKE_COMMAND}" -E env "CXX=${compiler}" "CXXFLAGS=${flags}" "${CMAKE_CURRENT_LIST_DIR}/${script}")
endforeach()

# Embed Troupe's sources in a project that defines targets with the same names. Installing that project must not
# install any of Troupe's files.
set(binary_dir "${project}/embedding")
step("${CMAKE_COMMAND}" -S "${embedded}" -B "${binary_dir}" -G "${generator}" "-Dtroupe=${source}"
  "-DCMAKE_CXX_COMPILER=${compiler}" "-DCMAKE_CXX_FLAGS=${flags}" "-DCMAKE_INSTALL_PREFIX=${binary_dir}/prefix")
step("${CMAKE_COMMAND}" --build "${binary_dir}" --target own)
step("${CMAKE_COMMAND}" --install "${binary_dir}")
file(GLOB_RECURSE installed RELATIVE "${binary_dir}/prefix" "${binary_dir}/prefix/*")
if(NOT installed MATCHES "^[^;]*libown[^;]*$")
  message(FATAL_ERROR "a project that embeds Troupe must install only its own library, but installed: ${installed}")
endif()
