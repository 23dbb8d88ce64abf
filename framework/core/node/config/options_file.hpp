// Parser for the TOML configuration file that --config names.
#pragma once

#include <string>
#include <vector>

#include <troupe/options/program_options.hpp>

#include "node/config/registry.hpp"

namespace troupe {

/// The option values in a configuration file. They have not been validated or applied yet.
struct options_file {
  std::vector<option_assignment> node_assignments;
  std::vector<option_assignment> program_assignments;
};

/// Parses the file at `path`. If `program_opts` is null, the table [program] is ignored. Fails with
/// `not_found` if the file does not exist, and with `invalid_argument` if it is not valid TOML or contains an
/// unknown table or option.
result<options_file> parse_options_file(const std::string& path, const program_options* program_opts);

}  // namespace troupe
