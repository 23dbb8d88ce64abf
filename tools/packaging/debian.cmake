# The Debian packages, one for each component of the installation. tools/packaging/build_packages makes them.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The Troupe authors <maintainers@troupe.example>" CACHE STRING "Who answers for the packages")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS "${PROJECT_BINARY_DIR}/framework")

# What Debian wants in each package, and in that of a library.
get_target_property(soversion troupe_shared_troupe SOVERSION)
set(library "libtroupe${soversion} (= ${PROJECT_VERSION})")
set(made "${PROJECT_BINARY_DIR}/debian")
string(TIMESTAMP now "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE "${made}/changelog" "troupe (${PROJECT_VERSION}) unstable; urgency=medium\n\n"
  "  * What has changed is told by: troupe docs changelog\n\n -- ${CPACK_PACKAGE_CONTACT}  ${now}\n")
execute_process(COMMAND gzip -9nf "${made}/changelog" COMMAND_ERROR_IS_FATAL ANY)
get_property(libraries GLOBAL PROPERTY TROUPE_COMPONENTS)
list(TRANSFORM libraries REPLACE ".+" "libtroupe_\\0 ${soversion} ${library}\n")
list(TRANSFORM libraries REPLACE "libtroupe_troupe" "libtroupe")
file(WRITE "${made}/shlibs" ${libraries})
file(WRITE "${made}/triggers" "activate-noawait ldconfig\n")
set(CPACK_DEBIAN_RUNTIME_PACKAGE_CONTROL_EXTRA "${made}/shlibs" "${made}/triggers")

# `depends`: besides the libraries that its programs link.
function(troupe_add_package component name section description depends)
  string(TOUPPER "CPACK_DEBIAN_${component}" its)
  set(${its}_PACKAGE_NAME "${name}" PARENT_SCOPE)
  set(${its}_PACKAGE_SECTION "${section}" PARENT_SCOPE)
  set(${its}_DESCRIPTION "${description}" PARENT_SCOPE)
  set(${its}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  set(folder "${CMAKE_INSTALL_DATADIR}/doc/${name}")
  install(FILES "${PROJECT_SOURCE_DIR}/LICENSE" RENAME copyright DESTINATION "${folder}" COMPONENT ${component})
  install(FILES "${made}/changelog.gz" DESTINATION "${folder}" COMPONENT ${component})
endfunction()

troupe_add_package(runtime libtroupe${soversion} libs
  "The shared libraries that services and their clients run on." "")
troupe_add_package(development libtroupe-dev libdevel
  "Headers, the schema compiler's plugin, and files for CMake and pkg-config."
  "${library}, capnproto, libcapnp-dev (>= 0.9.2), libspdlog-dev, libssl-dev, pkgconf, zlib1g-dev")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS "troupe, g++, cmake, make")
troupe_add_package(command troupe net
  "The command that runs, inspects and calls clusters, with the HTTP gateway." "")
troupe_add_package(examples troupe-examples devel
  "Clusters that are ready to run, with their sources." "${library}, troupe (= ${PROJECT_VERSION})")
troupe_add_package(documentation troupe-doc doc
  "The tutorial, the guides and the reference, for a browser." "")
set(CPACK_DEBIAN_DOCUMENTATION_PACKAGE_ARCHITECTURE all)

include(CPack)
