// Reads option tables from TOML. A node's configuration file and the cluster file share this format:
//
//   [node]                               # top-level options
//   listen = "127.0.0.1:7000"
//   [balancing]                          # a section; a subsection is a dotted key or its own table
//   outlier_detection.base_ejection_time = "2s"
//   [service."shop.Cart"]                # per-service options
//   policy = "consistent_hash"
//   weights = { cost = 1, load = .5 }    # weights of the load-balancing score
//   hosting.max_in_flight = 64
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <toml++/toml.h>

#include <troupe/options/program_options.hpp>

#include "node/config/registry.hpp"

namespace troupe {

/// An error in a TOML file, with its location. The `read_` functions below throw it.
struct toml_error {
  toml::source_region location;
  std::string message;
};

/// Converts a string, number or boolean to the form that `option::set` parses. Returns nullopt for any other
/// value.
std::optional<std::string> scalar_to_string(const toml::node& value);
/// Returns the prefix for an error, such as "node.toml, line 3, column 10: ".
std::string location_prefix(const std::string& path, const toml::source_region& region);
/// Describes a TOML syntax error without quoting the file, which may contain secrets.
std::string describe_syntax_error(const toml::parse_error& parse_error);

/// Returns an `allow` rule with its source location appended as a comment, as in "... # cluster.toml:4".
std::string annotate_with_location(const toml::value<std::string>& rule);
/// Returns the names of the tables that hold node options ("node", "balancing", ...). The result does not
/// include "service" and "program".
std::vector<std::string> option_table_names();
/// Returns the options in the named `tables` of `root`. Checks the names but not the values.
std::vector<option_assignment> read_option_tables(const toml::table& root,
                                                  const std::vector<std::string>& tables);
/// Returns the options in the tables [service."NAME"]. Checks neither names nor values.
std::vector<option_assignment> read_service_tables(const toml::table& root);
/// Returns the options in the table [program]. Checks the names unless `program_opts` is null.
std::vector<option_assignment> read_program_table(const toml::table& root,
                                                  const program_options* program_opts);

/// The option values in the file that --config names. They have not been validated or applied yet.
struct options_file {
  std::vector<option_assignment> node_assignments;
  std::vector<option_assignment> program_assignments;
};

/// Parses the file at `path`. If `program_opts` is null, the table [program] is ignored. Fails with
/// `not_found` if the file does not exist, and with `invalid_argument` if it is not valid TOML or contains an
/// unknown table or option.
result<options_file> parse_options_file(const std::string& path, const program_options* program_opts);

}  // namespace troupe
