// The subcommands of `troupe idl`. They throw `command_error`.
#pragma once

#include "separate_programs.hpp"

namespace troupe::command {

void check_idl(const common_options& common, idl_check_options options);
void import_idl(const common_options& common, const idl_import_options& options);
void write_protos(const common_options& common, const idl_proto_options& options);

}  // namespace troupe::command
