// `troupe idl proto` writes the .proto files with which gRPC clients call services through a gateway.
#pragma once

#include "command.hpp"

namespace troupe::command {

/// Registers the command. `idl_cli` is the command `troupe idl`.
void add_idl_proto_command(command_line& idl_cli);

}  // namespace troupe::command
