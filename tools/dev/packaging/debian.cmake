# Defines one Debian package for each install component. tools/dev/packaging/build_packages builds them.
set(CPACK_GENERATOR DEB)
if(NOT CPACK_PACKAGE_CONTACT)
  set(CPACK_PACKAGE_CONTACT "The Troupe authors <maintainers@troupe.example>")
endif()
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
# Crash reports need the symbol table to name the functions that a library does not export. The release build has no
# debug information to strip.
set(CPACK_STRIP_FILES OFF)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS "${PROJECT_BINARY_DIR}/framework")

# Debian policy requires a changelog in every package.
set(debian_dir "${PROJECT_BINARY_DIR}/debian")
string(TIMESTAMP now "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE "${debian_dir}/changelog" "troupe (${PROJECT_VERSION}) unstable; urgency=medium\n\n"
  "  * The package troupe-doc has the list of changes.\n\n -- ${CPACK_PACKAGE_CONTACT}  ${now}\n")
execute_process(COMMAND gzip -9nf "${debian_dir}/changelog" COMMAND_ERROR_IS_FATAL ANY)

# The binaries contain code from these packages, whose licenses require a notice. GCC's notice covers libbacktrace.
file(READ "${PROJECT_SOURCE_DIR}/LICENSE" notices)
foreach(package libcli11-dev libfmt-dev libgcc-s1 libjs-chart.js libspdlog-dev libtomlplusplus-dev libxxhash-dev
    nlohmann-json3-dev robin-map-dev)
  if(EXISTS "/usr/share/doc/${package}/copyright")
    file(READ "/usr/share/doc/${package}/copyright" notice)
    string(APPEND notices "\n=== Troupe's binaries may contain code from the Debian package ${package} ===\n\n${notice}")
  endif()
endforeach()
file(WRITE "${debian_dir}/copyright" "${notices}")

# Declares the package of an install component. `depends` lists dependencies other than linked shared libraries, which
# are detected automatically.
function(troupe_add_package component name section description depends)
  string(TOUPPER "CPACK_DEBIAN_${component}" prefix)
  set(${prefix}_PACKAGE_NAME "${name}" PARENT_SCOPE)
  set(${prefix}_PACKAGE_SECTION "${section}" PARENT_SCOPE)
  set(${prefix}_DESCRIPTION "${description}" PARENT_SCOPE)
  set(${prefix}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  install(FILES "${debian_dir}/copyright" "${debian_dir}/changelog.gz"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/doc/${name}" COMPONENT ${component})
endfunction()

# Each shared library has its own package, so that a service installs only the dependencies of the components that it
# links. The libraries use each other's internal symbols, and therefore require the same version.
set(purpose_troupe "The core library, for running Troupe services and clients.")
set(purpose_http "The HTTP server and client that the monitoring and gateway libraries use.")
set(purpose_monitoring "The library for health checks, Prometheus metrics and the export of traces.")
set(purpose_gateway "The library that serves calls over HTTP and gRPC.")
set(purpose_dashboard "The library that adds the web dashboard to a gateway.")
set(purpose_proto_layout "The library for schemas that were imported from .proto files.")
set(purpose_reflection "The library for schemas at run time, JSON and calls without generated code.")
set(purpose_virtual_actors "The library that hosts virtual actors, topics and singleton jobs.")
set(purpose_sqlite "The library that stores virtual actors in SQLite.")
set(purpose_postgres "The library that stores virtual actors in PostgreSQL.")
set(purpose_testing "The library for test clusters and simulations.")
set(purpose_caf "The library for calls between services and an application's own CAF actors.")
get_target_property(soversion troupe_shared_troupe SOVERSION)
get_property(components GLOBAL PROPERTY TROUPE_COMPONENTS)
set(library_packages)
foreach(component IN LISTS components)
  get_target_property(library troupe_shared_${component} OUTPUT_NAME)
  string(REPLACE "_" "-" package "lib${library}${soversion}")
  get_property(depends GLOBAL PROPERTY "TROUPE_USED_COMPONENTS ${component}")
  list(TRANSFORM depends REPLACE "_" "-")
  list(TRANSFORM depends REPLACE ".+" "libtroupe-\\0${soversion} (= ${PROJECT_VERSION})")
  list(TRANSFORM depends REPLACE "^libtroupe-troupe" "libtroupe")
  list(JOIN depends ", " depends)
  troupe_add_package(runtime_${component} ${package} libs "${purpose_${component}}" "${depends}")
  list(APPEND library_packages "${package} (= ${PROJECT_VERSION})")

  set(control_dir "${debian_dir}/${package}")
  file(WRITE "${control_dir}/shlibs" "lib${library} ${soversion} ${package} (= ${PROJECT_VERSION})\n")
  file(WRITE "${control_dir}/triggers" "activate-noawait ldconfig\n")
  string(TOUPPER "CPACK_DEBIAN_runtime_${component}_PACKAGE_CONTROL_EXTRA" control_files)
  set(${control_files} "${control_dir}/shlibs" "${control_dir}/triggers")
endforeach()

# There is one development package, because find_package(troupe) requires the libraries of all components.
list(JOIN library_packages ", " all_libraries)
troupe_add_package(development libtroupe-dev libdevel
  "Development files: headers, the Cap'n Proto plugin, CMake and pkg-config files."
  "${all_libraries}, capnproto, libcapnp-dev (>= 0.9.2), libspdlog-dev, libssl-dev, pkgconf, zlib1g-dev")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS "troupe, clang-19 | clang (>= 1:19), cmake, make, libcaf-dev")
troupe_add_package(command troupe net
  "Command-line tool to run, inspect and call clusters, with a gateway and a gRPC sidecar." "")
list(FILTER library_packages EXCLUDE REGEX testing)
list(JOIN library_packages ", " example_libraries)
troupe_add_package(examples troupe-examples devel
  "Ready-to-run example clusters and their source code." "${example_libraries}, troupe (= ${PROJECT_VERSION})")
if(TARGET troupe_python_package)
  math(EXPR next_python "${Python3_VERSION_MINOR} + 1")
  troupe_add_package(python python3-troupe python "The Python client, which calls services without a gateway."
    "python3 (>= 3.${Python3_VERSION_MINOR}~), python3 (<< 3.${next_python})")
endif()
troupe_add_package(documentation troupe-doc doc
  "HTML documentation: tutorial, guides and reference." "")
set(CPACK_DEBIAN_DOCUMENTATION_PACKAGE_ARCHITECTURE all)

include(CPack)
