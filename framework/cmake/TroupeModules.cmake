# Creates the framework's libraries. Not installed.
#
# A module is a row of framework/layers.txt. Its static library, troupe_<module> with "_" for "/", is internal: only
# Troupe's own tools and tests link it.
#
# A component is what applications link: troupe::troupe (the core), or an optional one such as troupe::gateway. Each
# exists in two forms.
# troupe_static_<component> links the modules' libraries and exposes the internal headers. troupe_shared_<component> is
# the installed shared library. troupe::<component> is the shared one if TROUPE_INSTALL is on, and the static one
# otherwise. A program must not mix the two forms.

# Maps the "libraries" column of layers.txt to CMake targets. Public libraries are used in a module's headers.
set(public_capnp CapnProto::capnp CapnProto::capnp-rpc)
set(public_idl troupe_idl)
set(public_spdlog spdlog::spdlog)
set(private_beast Boost::headers)
set(private_caf CAF::core)
set(private_cli CLI11::CLI11)
set(private_json nlohmann_json::nlohmann_json)
set(private_nghttp2 nghttp2::nghttp2)
set(private_openssl OpenSSL::SSL OpenSSL::Crypto)
set(private_postgres PostgreSQL::PostgreSQL)
set(private_prometheus prometheus-cpp::core)
set(private_protobuf protobuf::libprotobuf)
set(private_pybind11 pybind11::headers Python3::Module)
set(private_sqlite ${TROUPE_SQLITE_TARGET})
set(private_system Threads::Threads)
set(private_toml tomlplusplus::tomlplusplus)
set(private_tsl tsl::robin_map)
set(private_xxhash xxHash::xxhash)
set(private_zlib ZLIB::ZLIB)
if(TARGET libbacktrace::libbacktrace)
  set(private_backtrace libbacktrace::libbacktrace)
else()
  message(STATUS "Crash reports will have no source lines, because libbacktrace was not found")
endif()

# task.hpp makes a missing co_return an error with a pragma, but GCC forgets pragmas in precompiled headers.
set(application_options $<$<COMPILE_LANGUAGE:CXX>:-Werror=return-type>)
if(TROUPE_KJ_OPERATORS)
  set(built "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>")
  set(installed "$<INSTALL_INTERFACE:$<INSTALL_PREFIX>/${CMAKE_INSTALL_INCLUDEDIR}>")
  list(APPEND application_options "$<$<COMPILE_LANGUAGE:CXX>:-include${built}${installed}/${TROUPE_KJ_OPERATORS}>")
endif()

# Adds the static library troupe_<module>. Skips it if its directory or one of its dependencies is missing, and records
# in a global property which libraries it lacks, also through other modules.
function(_troupe_add_module module dependencies libraries all_modules)
  string(REPLACE "/" "_" target "troupe_${module}")
  list(TRANSFORM dependencies REPLACE "/" "_")
  list(TRANSFORM dependencies PREPEND troupe_)
  set(public ${dependencies})
  set(private)
  foreach(library IN LISTS libraries)
    list(APPEND public ${public_${library}})
    list(APPEND private ${private_${library}})
  endforeach()
  set(root components)
  if(IS_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}/core/${module}")
    set(root core)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" "${root}/${module}/*.cpp")
  list(FILTER all_modules INCLUDE REGEX "^${module}/")
  foreach(nested IN LISTS all_modules)
    list(FILTER sources EXCLUDE REGEX "^${root}/${nested}/")
  endforeach()

  set(missing)
  foreach(needed IN LISTS public private)
    get_property(lacking GLOBAL PROPERTY "TROUPE_MISSING ${needed}")
    list(APPEND missing ${lacking})
  endforeach()
  if(NOT sources)
    set(missing "the sources in framework/${root}/${module}")
  endif()
  if(missing)
    set_property(GLOBAL PROPERTY "TROUPE_MISSING ${target}" ${missing})
    return()
  endif()

  add_library(${target} STATIC ${sources})
  # A module of the core does not get the components' directory, so it cannot include their headers.
  target_include_directories(${target} PUBLIC include ${root})
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_compile_definitions(${target} PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${target} PUBLIC ${public} PRIVATE ${private})
  set_target_properties(${target} PROPERTIES TROUPE_MODULES "${dependencies}" TROUPE_LIBRARIES "${private}")
  troupe_set_warnings(${target})
  set_property(DIRECTORY APPEND PROPERTY TROUPE_ALL_MODULES ${target})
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
function(_troupe_add_shared_library component file_name modules)
  if(NOT TROUPE_INSTALL)
    add_library(troupe::${component} ALIAS troupe_static_${component})
    return()
  endif()
  set(target troupe_shared_${component})
  list(TRANSFORM modules REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
  add_library(${target} SHARED ${objects})
  add_library(troupe::${component} ALIAS ${target})
  foreach(module IN LISTS modules)
    get_property(libraries TARGET ${module} PROPERTY TROUPE_LIBRARIES)
    target_link_libraries(${target} PRIVATE ${libraries})
  endforeach()
  set(exports "${CMAKE_CURRENT_BINARY_DIR}/${component}.map")
  list(TRANSFORM modules REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
  set_property(DIRECTORY APPEND PROPERTY TROUPE_VERSION_SCRIPTS "${exports}")
  set_property(DIRECTORY APPEND PROPERTY TROUPE_LIBRARY_ARGUMENTS --library "${exports}" ${archives})
  set_property(DIRECTORY APPEND PROPERTY TROUPE_SHARED_MODULES ${modules})
  target_link_options(${target} PRIVATE LINKER:-Bsymbolic-functions)
  if(TROUPE_HIDE_SYMBOLS)
    add_dependencies(${target} troupe_exports)
    target_link_options(${target} PRIVATE "LINKER:--version-script=${exports}")
    set_target_properties(${target} PROPERTIES LINK_DEPENDS "${exports}")
  endif()
  # Make it a link error if a symbol is missing or hidden by mistake. Sanitizer builds need undefined symbols.
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_options(${target} PRIVATE LINKER:-z,defs)
  endif()
  # Before 1.0, a minor version may change the ABI.
  set_target_properties(${target} PROPERTIES
    OUTPUT_NAME ${file_name} EXPORT_NAME ${component} LINKER_LANGUAGE CXX
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
  install(TARGETS ${target} EXPORT troupe LIBRARY COMPONENT runtime_${component} NAMELINK_COMPONENT development)
  set_property(GLOBAL APPEND PROPERTY TROUPE_COMPONENTS ${component})
endfunction()

# troupe_list_missing(<result> <module target>...)
#
# Sets <result> to the text that names the libraries for lack of which these modules were skipped, or to "".
function(troupe_list_missing result)
  set(missing)
  foreach(module IN LISTS ARGN)
    get_property(lacking GLOBAL PROPERTY "TROUPE_MISSING ${module}")
    list(APPEND missing ${lacking})
  endforeach()
  list(REMOVE_DUPLICATES missing)
  list(JOIN missing " and " text)
  set(${result} "${text}" PARENT_SCOPE)
endfunction()

# troupe_add_component(<component> MODULES <module>...)
#
# Adds troupe::<component>, after the components whose modules it uses. Skips it if one of its modules was skipped.
#
# The core finds an optional component through weak symbols, and weak references do not make the linker keep a library.
# The static form therefore links the component's objects directly, and the shared form is linked with --no-as-needed.
function(troupe_add_component component)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" MODULES)
  list(TRANSFORM arg_MODULES PREPEND troupe_)
  set_property(DIRECTORY APPEND PROPERTY TROUPE_OPTIONAL_MODULES ${arg_MODULES})
  troupe_list_missing(missing ${arg_MODULES})
  if(missing)
    message(STATUS "Skipping troupe::${component}, because it needs ${missing}")
    troupe_declare_missing(${component} "That component was omitted from Troupe's build, because it needs ${missing}.")
    return()
  endif()
  set(used_components troupe)
  foreach(module IN LISTS arg_MODULES)
    get_property(dependencies TARGET ${module} PROPERTY TROUPE_MODULES)
    foreach(dependency IN LISTS dependencies)
      get_property(owner TARGET ${dependency} PROPERTY TROUPE_COMPONENT)
      list(APPEND used_components ${owner})
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES used_components)
  set_target_properties(${arg_MODULES} PROPERTIES TROUPE_COMPONENT ${component})
  set_property(GLOBAL PROPERTY "TROUPE_USED_COMPONENTS ${component}" ${used_components})

  add_library(troupe_static_${component} INTERFACE)
  foreach(module IN LISTS arg_MODULES)
    target_link_libraries(troupe_static_${component} INTERFACE $<TARGET_OBJECTS:${module}> ${module})
  endforeach()
  list(TRANSFORM used_components PREPEND troupe_static_ OUTPUT_VARIABLE used_libraries)
  target_link_libraries(troupe_static_${component} INTERFACE ${used_libraries})
  _troupe_add_shared_library(${component} troupe_${component} "${arg_MODULES}")
  if(TROUPE_INSTALL)
    list(TRANSFORM used_components PREPEND troupe_shared_ OUTPUT_VARIABLE used_libraries)
    target_link_libraries(troupe_shared_${component} PUBLIC ${used_libraries})
    # The installed form names the file by its path, because imported targets are not visible in parent directories.
    set(built "$<BUILD_INTERFACE:$<TARGET_FILE:troupe_shared_${component}>>")
    set(installed "$<INSTALL_INTERFACE:$<INSTALL_PREFIX>/${CMAKE_INSTALL_LIBDIR}/libtroupe_${component}.so>")
    target_link_options(troupe_shared_${component} INTERFACE
      "LINKER:--push-state,--no-as-needed,${built}${installed},--pop-state")
    set_target_properties(troupe_shared_${component} PROPERTIES INSTALL_RPATH "$ORIGIN")
  endif()
endfunction()

# troupe_add_core_component()
#
# Adds troupe::troupe, which consists of the modules that belong to no other component.
function(troupe_add_core_component)
  add_library(troupe_static_troupe INTERFACE)
  target_link_libraries(troupe_static_troupe INTERFACE troupe_node)
  target_compile_options(troupe_static_troupe INTERFACE ${application_options})
  target_compile_definitions(troupe_static_troupe INTERFACE ${TROUPE_COMPILER_IS_CHECKED})

  get_directory_property(modules TROUPE_ALL_MODULES)
  get_directory_property(optional_modules TROUPE_OPTIONAL_MODULES)
  list(REMOVE_ITEM modules ${optional_modules})
  _troupe_add_shared_library(troupe troupe "${modules};troupe_idl")
  if(TROUPE_INSTALL)
    target_link_libraries(troupe_shared_troupe PUBLIC ${public_capnp} ${public_spdlog})
    target_compile_features(troupe_shared_troupe PUBLIC cxx_std_20)
    target_compile_options(troupe_shared_troupe INTERFACE ${application_options})
    target_compile_definitions(troupe_shared_troupe INTERFACE ${TROUPE_COMPILER_IS_CHECKED})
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
  if(NOT TROUPE_INSTALL OR NOT TROUPE_HIDE_SYMBOLS)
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
