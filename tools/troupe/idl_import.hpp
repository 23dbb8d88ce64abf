// `troupe idl import` turns .proto files into Cap'n Proto schemas.
#pragma once

#include "command.hpp"
#include "import_proto/import_options.hpp"

namespace troupe::command {

/// Adds --expose, --idempotent and --timeout to `command`. `options` must outlive it.
void add_import_options(CLI::App* command, idl::import_options& options);

/// Registers the command. `idl_cli` is the command `troupe idl`.
void add_idl_import_command(command_line& idl_cli);

}  // namespace troupe::command
