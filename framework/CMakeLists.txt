# The framework: one internal library for each module of layers.txt, and the components that applications link.

# A module is compiled as one translation unit, so that its headers are parsed once and calls within it are inlined.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()

# The same object files go into static and shared libraries. These options avoid the cost of calls through the PLT,
# and a function call for each access to a thread-local variable.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-fno-semantic-interposition -fno-plt -fvisibility-inlines-hidden -ftls-model=initial-exec)

include(TroupeModules)
troupe_add_modules("${CMAKE_CURRENT_SOURCE_DIR}/layers.txt")

# Every call passes through these modules.
troupe_optimize_fully(troupe_admission troupe_api troupe_balancing troupe_net troupe_router troupe_router_calls
  troupe_server troupe_wire troupe_proto_layout)
# These modules are not on the hot path of a call.
troupe_optimize_lightly(troupe_base_os troupe_net_security troupe_membership troupe_membership_codec
  troupe_membership_encryption troupe_membership_swim troupe_node troupe_node_admin troupe_cluster_view troupe_cluster_view_core
  troupe_node_config troupe_node_logging troupe_virtual_actors_hosting troupe_virtual_actors_storage troupe_monitoring
  troupe_dashboard_core troupe_traffic_policy troupe_wire_schemas troupe_node_versions troupe_gateway_config)

# Most of a module's compile time is spent on headers. The modules that make up a node, or use one, share its headers.
# A module must still include what it uses, which the builds without a precompiled header check.
if(CMAKE_UNITY_BUILD)
  set(headers <capnp/capability.h> <capnp/dynamic.h> <capnp/message.h> <spdlog/logger.h> <algorithm> <charconv> <deque>
    <filesystem> <fstream> <future> <list> <map> <optional> <random> <ranges> <set> <span> <unordered_set> <variant>)
  troupe_add_precompiled(troupe_dependency_headers HEADERS ${headers} LINKS CapnProto::capnp spdlog::spdlog)
  troupe_add_precompiled(troupe_node_headers
    HEADERS ${headers} <troupe/troupe.hpp> core/node/admin/managed_node.hpp
    LINKS troupe_base troupe_idl spdlog::spdlog)
  set(upper_modules router membership server api node_config node_admin node
    virtual_actors_records virtual_actors_instance virtual_actors_ownership virtual_actors_transaction
    virtual_actors_activation virtual_actors_hosting reflection http_port monitoring gateway dashboard caf testing)
  list(TRANSFORM upper_modules PREPEND troupe_)
  get_directory_property(lower_modules TROUPE_ALL_MODULES)
  list(REMOVE_ITEM lower_modules ${upper_modules})
  troupe_use_precompiled(troupe_dependency_headers ${lower_modules})
  troupe_use_precompiled(troupe_node_headers ${upper_modules})
endif()

# Adds the outputs of a custom command to a module. The command gets a target of its own, because it would otherwise
# wait for all libraries that the module links, and the largest modules would be compiled one after another.
function(troupe_add_generated_sources module name)
  add_custom_target(troupe_generate_${name} DEPENDS ${ARGN})
  add_dependencies(${module} troupe_generate_${name})
  target_sources(${module} PRIVATE ${ARGN})
endfunction()

# Troupe's own compiler plugin generates the code of the built-in services, next to the code generated from idl/. It
# writes to a scratch directory first, because troupe_idl already has the Cap'n Proto classes of admin.capnp.
set(idl_root "${PROJECT_SOURCE_DIR}/idl")
set(generated_root "${PROJECT_BINARY_DIR}/idl/generated")
function(troupe_add_builtin_service target schema)
  set(scratch "${CMAKE_CURRENT_BINARY_DIR}/${schema}.idl")
  file(MAKE_DIRECTORY "${scratch}")
  list(TRANSFORM ARGN PREPEND "${scratch}/troupe/${schema}." OUTPUT_VARIABLE written)
  list(TRANSFORM ARGN PREPEND "${generated_root}/troupe/${schema}." OUTPUT_VARIABLE outputs)
  _troupe_idl_plugin(plugin)
  add_custom_command(
    OUTPUT ${outputs}
    COMMAND "${CAPNP_EXECUTABLE}" compile "-o${plugin}:${scratch}"
      "--src-prefix=${idl_root}" -I "${idl_root}" -I "${CAPNP_INCLUDE_DIRECTORY}" "${idl_root}/troupe/${schema}.capnp"
    COMMAND "${CMAKE_COMMAND}" -E copy_if_different ${written} "${generated_root}/troupe"
    DEPENDS capnpc-troupe "${idl_root}/troupe/${schema}.capnp" "${idl_root}/troupe/annotations.capnp"
    COMMENT "Generating ${schema}.troupe.hpp"
    VERBATIM)
  troupe_add_generated_sources(${target} ${schema}_stubs ${outputs})
endfunction()
troupe_add_builtin_service(troupe_node_admin admin troupe.hpp troupe.cpp)
# The stub of troupe.ActorAdmin is in the core, so that a tool can manage virtual actors without hosting them.
troupe_add_builtin_service(troupe_node_admin actor_admin troupe.hpp troupe.cpp)
set(public_stubs admin.troupe.hpp actor_admin.troupe.hpp)
if(TARGET troupe_virtual_actors_hosting)
  troupe_add_builtin_service(troupe_virtual_actors_hosting job troupe.hpp troupe.cpp capnp.h capnp.c++)
  troupe_add_builtin_service(troupe_virtual_actors_hosting topics troupe.hpp troupe.cpp capnp.h capnp.c++)
  list(APPEND public_stubs topics.troupe.hpp topics.capnp.h)
endif()
list(TRANSFORM public_stubs PREPEND "${generated_root}/troupe/")
troupe_install(FILES ${public_stubs} DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe")

if(TARGET troupe_dashboard)
  # The dashboard's static files are embedded, so that the library needs no data files at run time.
  set(dashboard "${CMAKE_CURRENT_SOURCE_DIR}/components/dashboard")
  file(GLOB dashboard_files CONFIGURE_DEPENDS "${dashboard}/static/*")
  if(TROUPE_CHART_JS)
    configure_file("${TROUPE_CHART_JS}" chart.min.js COPYONLY)
    list(APPEND dashboard_files "${CMAKE_CURRENT_BINARY_DIR}/chart.min.js")
  else()
    message(WARNING "The dashboard will have no charts, because Chart.js was not found. Install libjs-chart.js, or set "
      "TROUPE_CHART_JS to the path of chart.min.js.")
  endif()
  add_custom_command(OUTPUT dashboard_files.cpp
    COMMAND "${CMAKE_COMMAND}" -D to=dashboard_files.cpp "-Dfiles=${dashboard_files}" -P "${dashboard}/embed_dashboard.cmake"
    DEPENDS "${dashboard}/embed_dashboard.cmake" ${dashboard_files}
    COMMENT "Embedding the dashboard"
    VERBATIM)
  troupe_add_generated_sources(troupe_dashboard dashboard "${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.cpp")
  # A change to the page then recompiles only this file.
  set_source_files_properties("${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.cpp" PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endif()

troupe_add_component(proto_layout MODULES proto_layout)
troupe_add_component(reflection MODULES reflection reflection_fields)
troupe_add_component(virtual_actors
  MODULES virtual_actors_hosting virtual_actors_activation virtual_actors_transaction virtual_actors_ownership
    virtual_actors_instance virtual_actors_records virtual_actors_sharding virtual_actors_storage)
troupe_add_component(http MODULES http_port http http_codec)
troupe_add_component(monitoring MODULES monitoring)
troupe_add_component(gateway MODULES gateway gateway_config gateway_protobuf)
# Adds only the gateway's options to a program, for the tools that read cluster files or print the options reference.
add_library(troupe_gateway_options INTERFACE)
target_link_libraries(troupe_gateway_options INTERFACE $<TARGET_OBJECTS:troupe_gateway_config> troupe_gateway_config)
troupe_add_component(dashboard MODULES dashboard dashboard_core cluster_view cluster_view_core)
troupe_add_component(sqlite MODULES virtual_actors_storage_sqlite)
troupe_add_component(postgres MODULES virtual_actors_storage_postgres)
troupe_add_component(testing MODULES testing)
troupe_add_component(caf MODULES caf)
# troupe/caf.hpp includes CAF, so the programs that use it need CAF too.
foreach(target troupe_static_caf troupe_shared_caf)
  if(TARGET ${target})
    target_link_libraries(${target} INTERFACE CAF::core)
  endif()
endforeach()
include(components/python/package.cmake)
troupe_add_core_component()

get_target_property(public_schema_headers troupe_idl TROUPE_INSTALLED_HEADERS)
troupe_hide_symbols("${CMAKE_CURRENT_SOURCE_DIR}/include" ${public_stubs} ${public_schema_headers})
troupe_install(DIRECTORY include/troupe DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
