// The option registry indexes all options of a node by their full names. Configuration files, the command
// line, the help text and the reference page are all driven by it.
//
// Top-level options have no dot in their name ("listen"). The other options are prefixed with their section
// ("retry.max_attempts").
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/options/program_options.hpp>

#include "base/option_list.hpp"
#include "node/config/options.hpp"

namespace troupe {

struct registered_option {
  std::string name;
  const option* spec;
  void* (*owner_in)(node_options& options);  // returns the struct within `options` that holds this option

  /// Returns the name of the option's section, or "node" for a top-level option.
  std::string_view section() const;
};

template <class Struct>
void register_options(std::vector<registered_option>& registry, const option_list<Struct>& list,
                      void* (*owner_in)(node_options&)) {
  for (const auto& spec : list.options) registry.push_back({list.full_name(spec), &spec, owner_in});
}

/// The options that an optional component adds to the registry, and their part of `node_options::validate`.
struct component_options {
  std::vector<registered_option> options{};
  result<void> (*validate)(const node_options& options);
};

/// Returns the sections `gateway` and `gateway.jwt`. This weak symbol is null unless the program links them.
[[gnu::weak]] component_options gateway_component_options();
/// Returns true if `name` belongs to those sections, and the program does not link them.
bool needs_missing_gateway(std::string_view name);
/// Returns true if such a program skips this setting. Gateways may share their configuration with other
/// programs, and their options have no effect without an address in `gateway.listen`.
bool is_unused_gateway_setting(std::string_view name, std::string_view value);

/// Returns all options of this program: the top-level ones first, then the others grouped by section.
const std::vector<registered_option>& option_registry();
/// Returns the option with this name, or null if it does not exist. Hyphens match underscores.
const registered_option* find_option(std::string_view raw_name);
/// Returns true for the options that hold authorization rules. Their values from different sources
/// accumulate, because a later source would otherwise silently remove the restrictions that it does not
/// repeat.
bool is_rule_option(std::string_view name);

/// A value that a configuration file or the command line assigns to an option.
struct option_assignment {
  std::string name;  // the option's name, with hyphens replaced by underscores
  std::string value;
  std::string location;      // the prefix for errors, such as "node.toml, line 3, column 10: "
  std::string display_name;  // the name to use in errors
  std::string service;       // empty unless this is a per-service option
};

/// Applies `assignments` to `options`. A later assignment overrides an earlier one, except that authorization
/// rules accumulate. Top-level options are applied first, because the membership defaults depend on the
/// profile and the listen address. Section options follow, and per-service options come last.
///
/// Fails with `invalid_argument` if a value or the name of a per-service option is invalid. The error message
/// starts with the assignment's location.
/// REQUIRES: the name of every assignment without a service is in the registry.
result<void> apply_assignments(std::vector<option_assignment> assignments, node_options& options);

/// How an option's name is written: "pool_threads" in a file, or "--pool-threads" on the command line.
enum class spelling : bool { file, command_line };
std::string format_option_name(std::string_view name, spelling style);

/// Returns the error message for an unknown option, such as "unknown option 'naem'; did you mean 'name'?".
/// Suggestions come from the node's options and from `program_opts`, which may be null. If no name is similar
/// and the option came from a file, the message lists the valid options of its section. If the option
/// belongs to a component that the program does not link, the message names the component.
std::string unknown_option_message(std::string_view raw_name, spelling style,
                                   const program_options* program_opts = nullptr);

}  // namespace troupe
