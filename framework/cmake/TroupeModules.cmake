# Creates the framework's libraries. Not installed.
#
# A module is a row of framework/layers.txt. Its static library, troupe_<module> with "_" for "/", is internal: only
# Troupe's own tools and tests link it.
#
# A component is what applications link: troupe::troupe (the core), troupe::gateway, troupe::sqlite, troupe::postgres,
# troupe::caf and troupe::testing. Each exists in two forms. troupe_static_<component> links the modules' libraries and
# exposes the internal headers. troupe_shared_<component> is the installed shared library. troupe::<component> is the
# shared one if TROUPE_INSTALL is on, and the static one otherwise. A program must not mix the two forms.

# Maps the "libraries" column of layers.txt to CMake targets. Public libraries are used in a module's headers.
set(public_capnp CapnProto::capnp CapnProto::capnp-rpc)
set(public_idl troupe_idl)
set(public_spdlog spdlog::spdlog)
set(private_beast Boost::headers)
set(private_caf CAF::core)
set(private_cjose cjose::cjose)
set(private_cli CLI11::CLI11)
set(private_backtrace libbacktrace::libbacktrace)
set(private_json nlohmann_json::nlohmann_json)
set(private_nghttp2 nghttp2::nghttp2)
set(private_openssl OpenSSL::SSL OpenSSL::Crypto)
set(private_postgres PostgreSQL::PostgreSQL)
set(private_prometheus prometheus-cpp::core)
set(private_protobuf protobuf::libprotobuf)
set(private_sqlite SQLite::SQLite3)
set(private_system Threads::Threads)
set(private_toml tomlplusplus::tomlplusplus)
set(private_tsl tsl::robin_map)
set(private_xxhash xxHash::xxhash)
set(private_zlib ZLIB::ZLIB)

# task.hpp makes a missing co_return an error with a pragma, but GCC forgets pragmas in precompiled headers.
set(missing_return_is_error $<$<COMPILE_LANGUAGE:CXX>:-Werror=return-type>)

# Adds the static library troupe_<module>. Skips it if one of the module's dependencies is not available.
function(_troupe_add_module module dependencies libraries all_modules)
  list(TRANSFORM dependencies REPLACE "/" "_")
  list(TRANSFORM dependencies PREPEND troupe_ OUTPUT_VARIABLE public)
  set(private)
  foreach(library IN LISTS libraries)
    list(APPEND public ${public_${library}})
    list(APPEND private ${private_${library}})
  endforeach()
  foreach(needed IN LISTS public private)
    if(NOT TARGET ${needed})
      return()
    endif()
  endforeach()

  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}"
    "core/${module}/*.cpp" "components/${module}/*.cpp")
  list(FILTER all_modules INCLUDE REGEX "^${module}/")
  foreach(nested IN LISTS all_modules)
    list(FILTER sources EXCLUDE REGEX "^(core|components)/${nested}/")
  endforeach()

  string(REPLACE "/" "_" target "troupe_${module}")
  add_library(${target} STATIC ${sources})
  target_include_directories(${target} PUBLIC include core components)
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_compile_definitions(${target} PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${target} PUBLIC ${public} PRIVATE ${private})
  troupe_set_warnings(${target})
  set_property(DIRECTORY APPEND PROPERTY TROUPE_CORE_MODULES ${target})
endfunction()

# troupe_add_modules(<layers.txt>)
function(troupe_add_modules table)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${table}")
  file(STRINGS "${table}" rows REGEX "^[a-z_/]+ *[|]")
  list(TRANSFORM rows REPLACE " *[|].*" "" OUTPUT_VARIABLE all_modules)
  foreach(row IN LISTS rows)
    string(REGEX MATCH "^([a-z_/]+) *[|][^|]*[|]([^|]*)[|]([^|]*)[|]" matched "${row}")
    set(module "${CMAKE_MATCH_1}")
    set(libraries "${CMAKE_MATCH_3}")
    separate_arguments(dependencies UNIX_COMMAND "${CMAKE_MATCH_2}")
    separate_arguments(libraries UNIX_COMMAND "${libraries}")
    _troupe_add_module(${module} "${dependencies}" "${libraries}" "${all_modules}")
  endforeach()
endfunction()

# Adds the installed shared library of a component from the objects of its modules, and the alias troupe::<component>.
function(_troupe_add_shared_library component file_name modules links)
  if(NOT TROUPE_INSTALL)
    add_library(troupe::${component} ALIAS troupe_static_${component})
    return()
  endif()
  set(target troupe_shared_${component})
  list(TRANSFORM modules REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
  add_library(${target} SHARED ${objects})
  add_library(troupe::${component} ALIAS ${target})
  target_link_libraries(${target} PRIVATE ${links})
  set(exports "${CMAKE_CURRENT_BINARY_DIR}/${component}.map")
  list(TRANSFORM modules REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
  set_property(DIRECTORY APPEND PROPERTY TROUPE_VERSION_SCRIPTS "${exports}")
  set_property(DIRECTORY APPEND PROPERTY TROUPE_LIBRARY_ARGUMENTS --library "${exports}" ${archives})
  set_property(DIRECTORY APPEND PROPERTY TROUPE_SHARED_MODULES ${modules})
  add_dependencies(${target} troupe_exports)
  target_link_options(${target} PRIVATE LINKER:-Bsymbolic-functions "LINKER:--version-script=${exports}")
  # Make it a link error if the version script hides a symbol by mistake. Sanitizer builds need undefined symbols.
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_options(${target} PRIVATE LINKER:-z,defs)
  endif()
  # Before 1.0, a minor version may change the ABI.
  set_target_properties(${target} PROPERTIES
    OUTPUT_NAME ${file_name} EXPORT_NAME ${component} LINKER_LANGUAGE CXX LINK_DEPENDS "${exports}"
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
  install(TARGETS ${target} EXPORT troupe LIBRARY COMPONENT runtime_${component} NAMELINK_COMPONENT development)
  set_property(GLOBAL APPEND PROPERTY TROUPE_COMPONENTS ${component})
endfunction()

# troupe_add_component(<component> MODULES <module>... LINKS <third-party target>...)
#
# The core finds an optional component through weak symbols, and weak references do not make the linker keep a library.
# The static form therefore links the component's objects directly, and the shared form is linked with --no-as-needed.
function(troupe_add_component component)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "MODULES;LINKS")
  list(TRANSFORM arg_MODULES PREPEND troupe_)
  get_directory_property(core_modules TROUPE_CORE_MODULES)
  list(REMOVE_ITEM core_modules ${arg_MODULES})
  set_directory_properties(PROPERTIES TROUPE_CORE_MODULES "${core_modules}")

  # If a dependency is missing, the static form contains only the core, so that the tools still build.
  add_library(troupe_static_${component} INTERFACE)
  target_link_libraries(troupe_static_${component} INTERFACE troupe_static_troupe)
  foreach(needed IN LISTS arg_MODULES arg_LINKS)
    if(NOT TARGET ${needed})
      list(JOIN arg_LINKS ", " needs)
      message(WARNING "troupe::${component} is skipped, because one of its dependencies was not found: ${needs}")
      return()
    endif()
  endforeach()

  foreach(module IN LISTS arg_MODULES)
    target_link_libraries(troupe_static_${component} INTERFACE $<TARGET_OBJECTS:${module}> ${module})
  endforeach()
  _troupe_add_shared_library(${component} troupe_${component} "${arg_MODULES}" "${arg_LINKS}")
  if(TROUPE_INSTALL)
    target_link_libraries(troupe_shared_${component} PUBLIC troupe_shared_troupe)
    # The installed form names the file by its path, because imported targets are not visible in parent directories.
    set(built "$<BUILD_INTERFACE:$<TARGET_FILE:troupe_shared_${component}>>")
    set(installed "$<INSTALL_INTERFACE:$<INSTALL_PREFIX>/${CMAKE_INSTALL_LIBDIR}/libtroupe_${component}.so>")
    target_link_options(troupe_shared_${component} INTERFACE
      "LINKER:--push-state,--no-as-needed,${built}${installed},--pop-state")
    set_target_properties(troupe_shared_${component} PROPERTIES INSTALL_RPATH "$ORIGIN")
  endif()
endfunction()

# troupe_add_core_component(LINKS <third-party target>...)
#
# Adds troupe::troupe, which consists of the modules that belong to no other component.
function(troupe_add_core_component)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" LINKS)
  add_library(troupe_static_troupe INTERFACE)
  target_link_libraries(troupe_static_troupe INTERFACE troupe_node)
  target_compile_options(troupe_static_troupe INTERFACE ${missing_return_is_error})

  get_directory_property(modules TROUPE_CORE_MODULES)
  _troupe_add_shared_library(troupe troupe "${modules};troupe_idl" "${arg_LINKS}")
  if(TROUPE_INSTALL)
    target_link_libraries(troupe_shared_troupe PUBLIC ${public_capnp} ${public_spdlog})
    target_compile_features(troupe_shared_troupe PUBLIC cxx_std_20)
    target_compile_options(troupe_shared_troupe INTERFACE ${missing_return_is_error})
    target_include_directories(troupe_shared_troupe INTERFACE
      "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>" "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/idl/generated>"
      "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")
  endif()
endfunction()

# troupe_hide_symbols(<installed header or directory>...)
#
# Generates the version scripts that hide all symbols of the shared libraries, except for the public ones and those that
# another of the libraries needs; see list_exports.py. Call it after all components have been added.
function(troupe_hide_symbols)
  if(NOT TROUPE_INSTALL)
    return()
  endif()
  find_program(TROUPE_PYTHON python3 REQUIRED)
  get_directory_property(version_scripts TROUPE_VERSION_SCRIPTS)
  get_directory_property(libraries TROUPE_LIBRARY_ARGUMENTS)
  get_directory_property(modules TROUPE_SHARED_MODULES)
  set(generator "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/list_exports.py")
  add_custom_command(OUTPUT ${version_scripts}
    COMMAND "${TROUPE_PYTHON}" "${generator}" --nm "${CMAKE_NM}" --headers ${ARGN} ${libraries}
    DEPENDS "${generator}" ${modules}
    COMMENT "Listing the exported symbols"
    VERBATIM)
  add_custom_target(troupe_exports DEPENDS ${version_scripts})
endfunction()
