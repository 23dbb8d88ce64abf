# Finds the libraries that Troupe uses. Stops with a list of those that the core needs and that are missing. If another
# one is missing, TroupeModules.cmake omits the components that need it. Not installed.
include(MissingComponents)

# troupe_find(<package> [<version>] TARGET <target> DEBIAN <package> [CORE] [NAME <name>] [OPTIONS <argument>...])
#
# Calls find_package with the OPTIONS. If that does not provide the target, records what the user should install. A
# program must have only one version of each library, so a component uses the target of a parent project if there is one.
macro(troupe_find package)
  cmake_parse_arguments(_find CORE "TARGET;DEBIAN;NAME" OPTIONS ${ARGN})
  if(_find_CORE OR NOT TARGET ${_find_TARGET})
    find_package(${package} ${_find_UNPARSED_ARGUMENTS} QUIET ${_find_OPTIONS})
    set(_is_usable ${${package}_FOUND})
  elseif(${package}_VERSION AND ${package}_VERSION VERSION_LESS "${_find_UNPARSED_ARGUMENTS}")
    set(_is_usable FALSE)
  else()
    set(_is_usable TRUE)
  endif()
  if(NOT _is_usable OR NOT TARGET ${_find_TARGET})
    _troupe_record_missing(${package} ${ARGN})
  endif()
endmacro()

function(_troupe_record_missing package)
  cmake_parse_arguments(PARSE_ARGV 1 arg CORE "TARGET;DEBIAN;NAME" OPTIONS)
  set(description ${package})
  if(arg_NAME)
    set(description "${arg_NAME}")
  endif()
  if(arg_UNPARSED_ARGUMENTS MATCHES "^[0-9.]+$")
    string(APPEND description " ${arg_UNPARSED_ARGUMENTS} or later")
  endif()
  set(found_versions ${${package}_VERSION} ${${package}_CONSIDERED_VERSIONS})
  list(FILTER found_versions INCLUDE REGEX "^[0-9]")
  if(found_versions)
    list(GET found_versions 0 found_version)
    string(APPEND description " instead of ${found_version}")
  endif()
  string(APPEND description " (on Debian: ${arg_DEBIAN})")
  set_property(GLOBAL PROPERTY "TROUPE_MISSING ${arg_TARGET}" "${description}")
  if(arg_CORE)
    set(missing_for_core ${missing_for_core} "${description}" PARENT_SCOPE)
  endif()
endfunction()

set(missing_for_core)
find_package(Threads REQUIRED)
# Without MODULE, CMAKE_FIND_PACKAGE_PREFER_CONFIG would bypass the workarounds in these two modules.
troupe_find(CAF 0.17.6...<1.3 TARGET CAF::core DEBIAN libcaf-dev CORE NAME "CAF 0.17.6, 1.1 or 1.2" OPTIONS MODULE)
troupe_find(CapnProto 0.9.2 TARGET CapnProto::capnp DEBIAN "capnproto libcapnp-dev" CORE OPTIONS MODULE)
troupe_find(xxHash TARGET xxHash::xxhash DEBIAN libxxhash-dev CORE)
troupe_find(OpenSSL 3.0 TARGET OpenSSL::SSL DEBIAN libssl-dev CORE)
troupe_find(spdlog 1.10 TARGET spdlog::spdlog DEBIAN libspdlog-dev CORE)
troupe_find(tomlplusplus 3.3 TARGET tomlplusplus::tomlplusplus DEBIAN libtomlplusplus-dev CORE)
troupe_find(CLI11 2.1 TARGET CLI11::CLI11 DEBIAN libcli11-dev CORE)
troupe_find(nlohmann_json 3.11 TARGET nlohmann_json::nlohmann_json DEBIAN nlohmann-json3-dev CORE)
if(missing_for_core)
  list(JOIN missing_for_core "\n  " missing_for_core)
  message(FATAL_ERROR "Troupe's core needs these libraries. Install them, or add their prefix to CMAKE_PREFIX_PATH:\n"
    "  ${missing_for_core}\n")
endif()
if(CAF_VERSION VERSION_GREATER 0.17.6 AND CAF_VERSION VERSION_LESS 1.1)
  message(FATAL_ERROR "Troupe works with CAF 0.17.6, 1.1 and 1.2, but found ${CAF_VERSION}; set CAF_ROOT to one")
endif()

find_package(libbacktrace QUIET)
troupe_find(tsl-robin-map TARGET tsl::robin_map DEBIAN robin-map-dev)
troupe_find(prometheus-cpp TARGET prometheus-cpp::core DEBIAN prometheus-cpp-dev)
file(GLOB unpacked_boost build/unpacked/libboost*-dev/usr)  # See tools/dev/lib/build.bash.
troupe_find(Boost 1.81 TARGET Boost::headers DEBIAN "libboost1.81-dev, or libboost-dev since Debian 13"
  OPTIONS CONFIG PATHS ${unpacked_boost})
troupe_find(nghttp2 TARGET nghttp2::nghttp2 DEBIAN libnghttp2-dev)
troupe_find(ZLIB TARGET ZLIB::ZLIB DEBIAN zlib1g-dev)
troupe_find(SQLite3 3.35 TARGET SQLite::SQLite3 DEBIAN libsqlite3-dev)
set(TROUPE_SQLITE_TARGET SQLite::SQLite3)
if(TARGET SQLite3::SQLite3)  # Newer versions of CMake deprecate the other name.
  set(TROUPE_SQLITE_TARGET SQLite3::SQLite3)
endif()
troupe_find(PostgreSQL TARGET PostgreSQL::PostgreSQL DEBIAN libpq-dev NAME libpq)
find_file(TROUPE_CHART_JS chart.min.js PATH_SUFFIXES share/javascript/chart.js
  DOC "The minified script of Chart.js 3.9, which is embedded in the dashboard")

# Since version 22, protobuf needs Abseil, and only its own package file says so. Debian's 3.21 has no such file.
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf CONFIG QUIET)
endif()
troupe_find(Protobuf 3.21 TARGET protobuf::libprotobuf DEBIAN "libprotobuf-dev libprotoc-dev" OPTIONS MODULE)

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CROSSCOMPILING)
  # Prefer the system's interpreter, which has the distribution's packages, to another one on the PATH.
  find_program(Python3_EXECUTABLE python3 HINTS /usr/bin)
  troupe_find(Python3 3.10 TARGET Python3::Module DEBIAN python3-dev NAME "the headers of Python"
    OPTIONS COMPONENTS Interpreter Development.Module)
  set(PYBIND11_NOPYTHON ON)
  troupe_find(pybind11 2.10 TARGET pybind11::headers DEBIAN pybind11-dev OPTIONS CONFIG)
  # CMake also finds the system's package for a compiler with its own sysroot, which does not search /usr/include.
  if(pybind11_FOUND AND pybind11_INCLUDE_DIR STREQUAL "/usr/include" AND
     NOT "/usr/include" IN_LIST CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES)
    set_property(GLOBAL PROPERTY "TROUPE_MISSING pybind11::headers" "pybind11 in the prefix of the compiler")
  endif()
else()
  set_property(GLOBAL PROPERTY "TROUPE_MISSING Python3::Module" "a build that is neither a subproject nor a cross build")
endif()
