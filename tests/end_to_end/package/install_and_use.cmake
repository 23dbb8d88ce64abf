# Run by the ctest `package`: what a user of an installed Troupe does, step by step, in a folder with a space in its
# name. The prefix and the outside builds start empty each time, so that nothing left over makes it pass.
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

# Builds it, runs its tests, and buys something in a cluster of it.
function(build_and_use name compiler kind)
  set(made "${project}/${name}")
  step("${CMAKE_COMMAND}" -S "${project}" -B "${made}" -G "${generator}"
    "-DCMAKE_PREFIX_PATH=${prefix}" "-DCMAKE_CXX_COMPILER=${compiler}" "-DCMAKE_CXX_FLAGS=${flags}"
    "-DCMAKE_BUILD_TYPE=${kind}" ${ARGN})
  step("${CMAKE_COMMAND}" --build "${made}")
  step("${made}/pkg_config_user")
  foreach(target missing_co_return missing_co_return_by_pkg_config)
    execute_process(COMMAND "${CMAKE_COMMAND}" --build "${made}" --target ${target}
      RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
    if(status EQUAL 0 OR NOT output MATCHES "error:[^\n]*return-type")
      message(FATAL_ERROR "a handler without co_return must be a compile error (${target}):\n${output}")
    endif()
  endforeach()
  step("${CMAKE_CTEST_COMMAND}" --test-dir "${made}" --output-on-failure)
  file(COPY "${project}/cluster.toml" DESTINATION "${made}")
  step(troupe up "${made}")
  execute_process(COMMAND troupe ps -o json WORKING_DIRECTORY "${project}" OUTPUT_VARIABLE told)
  string(JSON address GET "${told}" nodes 0 address)
  execute_process(COMMAND "${made}/buy" "${address}" ann apples pears WORKING_DIRECTORY "${project}"
    OUTPUT_VARIABLE paid RESULT_VARIABLE bought)
  step(troupe down)
  if(NOT bought EQUAL 0 OR NOT paid STREQUAL "300 cents\n")
    message(FATAL_ERROR "buy says '${paid}' and ends with ${bought}")
  endif()
endfunction()

step("${prefix}/${libdir}/troupe/examples/hello/hello_greeter" --help)  # it finds the library
execute_process(COMMAND ldd "${prefix}/${libdir}/troupe/examples/hello/hello_greeter" OUTPUT_VARIABLE loaded
  COMMAND_ERROR_IS_FATAL ANY)
if(loaded MATCHES "lib(pq|sqlite|krb5|gssapi|ldap|systemd)")
  message(FATAL_ERROR "the hello service loads a library that it does not use:\n${loaded}")
endif()

# A program that lacks a component says which one to link.
execute_process(COMMAND "${prefix}/${libdir}/troupe/examples/shop/shop_cart" --metrics-listen 127.0.0.1:0
  TIMEOUT 10 RESULT_VARIABLE status ERROR_VARIABLE complaint)
if(NOT status EQUAL 1 OR NOT complaint MATCHES "link it with troupe::gateway")
  message(FATAL_ERROR "a program without the gateway exited with ${status}: ${complaint}")
endif()

build_and_use("debug" "${compiler}" Debug)
find_program(clang clang++)
if(clang AND NOT flags AND NOT clang STREQUAL compiler)
  build_and_use("release by clang" "${clang}" Release -Dcapnproto_first=ON)
endif()

step("${CMAKE_COMMAND}" -E env "CXX=${compiler}" "CXXFLAGS=${flags}" "${CMAKE_CURRENT_LIST_DIR}/new_project.sh")

# By its sources, in a build that has targets of the same names: nothing of Troupe's is installed with it.
set(made "${project}/embedding")
step("${CMAKE_COMMAND}" -S "${embedded}" -B "${made}" -G "${generator}" "-Dtroupe=${source}"
  "-DCMAKE_CXX_COMPILER=${compiler}" "-DCMAKE_CXX_FLAGS=${flags}" "-DCMAKE_INSTALL_PREFIX=${made}/prefix")
step("${CMAKE_COMMAND}" --build "${made}" --target own)
step("${CMAKE_COMMAND}" --install "${made}")
file(GLOB_RECURSE installed RELATIVE "${made}/prefix" "${made}/prefix/*")
if(NOT installed MATCHES "^[^;]*libown[^;]*$")
  message(FATAL_ERROR "installed with a project that embeds Troupe: ${installed}")
endif()
