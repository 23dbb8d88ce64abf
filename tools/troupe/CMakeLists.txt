# The command `troupe`.

# A verb is a file: verbs/explain.cpp defines add_explain_verb(command_line&). Adding one: put its name where
# `troupe --help` should show it.
set(verbs
  up ps kill pause resume down restart scale logs
  call describe idl gateway
  bench record replay
  members rtt join leave services wait stats top graph explain calls trace tap
  actors where inspect store
  fault drain policy keys certs can
  options sim docs man completion)

# From that list: add_verbs, which main calls.
set(declarations "")
set(calls "")
set(verb_sources "")
foreach(verb IN LISTS verbs)
  string(APPEND declarations "void add_${verb}_verb(command_line& to);\n")
  string(APPEND calls "  add_${verb}_verb(to);\n")
  list(APPEND verb_sources verbs/${verb}.cpp)
endforeach()
file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/verbs.cpp" @ONLY CONTENT [[// Generated from the list of verbs in tools/troupe/CMakeLists.txt. Do not edit.
#include "troupe/command.hpp"

namespace troupe::command {

@declarations@
void add_verbs(command_line& to) {
@calls@}

}  // namespace troupe::command
]])

troupe_add_tool(troupe_command
  SOURCES
    admin_json.cpp
    connection.cpp
    key_order.cpp
    load_run.cpp
    main.cpp
    node_keys.cpp
    output.cpp
    parameters.cpp
    processes.cpp
    remembered_call.cpp
    ${verb_sources}
    "${CMAKE_CURRENT_BINARY_DIR}/verbs.cpp"
  LINKS idl_check local_cluster troupe_simulator troupe_traffic troupe::troupe CLI11::CLI11 nlohmann_json::nlohmann_json)
set_target_properties(troupe_command PROPERTIES OUTPUT_NAME troupe)
target_compile_definitions(troupe_command PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
troupe_install(TARGETS troupe_command RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT command)
