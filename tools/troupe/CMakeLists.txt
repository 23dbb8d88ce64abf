# The `troupe` CLI.

# Each command has one source file: for example, commands/explain.cpp defines add_explain_command(command_line&).
# `troupe --help` lists the commands in this order. A capitalized entry is the heading for the commands after it.
set(commands
  "Development" new dev idl
  "Local clusters" up ps logs restart scale down
  "Calling services" call describe gateway wait
  "Inspection" members rtt services stats top graph explain calls trace tap
  "Virtual actors" actors locate inspect actor store
  "Cluster management" attach join leave drain policy canary
  "Fault injection" kill pause resume fault chaos
  "Load testing" bench
  "Security" keyring certs can-i
  "Help" options docs man completion)

# Generate add_commands(), which registers every command in the list.
set(declarations "")
set(calls "")
set(command_sources "")
foreach(command IN LISTS commands)
  if(command MATCHES "^[A-Z]")
    set(heading "${command}")
    continue()
  endif()
  string(REPLACE "-" "_" identifier "${command}")
  string(APPEND declarations "void add_${identifier}_command(command_line& cli);\n")
  string(APPEND calls "  add_${identifier}_command(cli);\n"
    "  cli.app.get_subcommand(\"${command}\")->group(\"${heading}\");\n")
  list(APPEND command_sources commands/${identifier}.cpp)
endforeach()
file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/commands.cpp" @ONLY
  CONTENT [[// Generated from the list of commands in tools/troupe/CMakeLists.txt. Do not edit.
#include "command.hpp"

namespace troupe::command {

@declarations@
void add_commands(command_line& cli) {
@calls@}

}  // namespace troupe::command
]])

include(starter.cmake)

troupe_add_tool(troupe_command
  SOURCES
    admin_json.cpp
    call_lookup.cpp
    caller_options.cpp
    canary_load.cpp
    chaos_plan.cpp
    cluster_status.cpp
    connection.cpp
    effective_settings.cpp
    idl_import.cpp
    idl_proto.cpp
    keyring_command.cpp
    load_run.cpp
    main.cpp
    node_command.cpp
    node_keys.cpp
    output.cpp
    parameters.cpp
    policy_checks.cpp
    policy_client.cpp
    local_clusters.cpp
    store_copy.cpp
    subprocess.cpp
    usage_error.cpp
    ${command_sources}
    "${CMAKE_CURRENT_BINARY_DIR}/starter.cpp"
    "${CMAKE_CURRENT_BINARY_DIR}/commands.cpp"
  LINKS idl_check local_cluster troupe_load troupe_chart troupe_scenario_reader troupe_traffic
    troupe_static_dashboard troupe_static_sqlite troupe_static_postgres
    CLI11::CLI11 nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus)
# Split the unity build into two translation units, so that they compile in parallel.
get_target_property(sources troupe_command SOURCES)
list(LENGTH sources source_count)
math(EXPR half "(${source_count} + 1) / 2")
set_target_properties(troupe_command PROPERTIES OUTPUT_NAME troupe UNITY_BUILD_BATCH_SIZE ${half})
troupe_optimize_lightly(troupe_command)
target_include_directories(troupe_command PRIVATE "${PROJECT_SOURCE_DIR}/tools/troupe")
target_compile_definitions(troupe_command PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
troupe_install(TARGETS troupe_command RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT command)
