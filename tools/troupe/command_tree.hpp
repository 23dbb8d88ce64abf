// Introspection of the command-line parser. Manual pages and shell completion are generated from the parser,
// so they always match it.
#pragma once

#include <vector>

#include <CLI/CLI.hpp>

namespace troupe::command {

/// Returns the subcommands that --help lists, in the same order.
inline std::vector<const CLI::App*> visible_commands(const CLI::App& parent) {
  return parent.get_subcommands([](const CLI::App* command) { return !command->get_group().empty(); });
}

/// Returns the options and positional arguments that --help lists, in the same order.
inline std::vector<const CLI::Option*> visible_options(const CLI::App& command) {
  return command.get_options([](const CLI::Option* option) { return !option->get_group().empty(); });
}

inline bool takes_value(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

}  // namespace troupe::command
