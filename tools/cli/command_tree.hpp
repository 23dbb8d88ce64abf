// What the command takes, as its parser has it: manual pages and completion are made of this, and so cannot
// differ from it.
#pragma once

#include <vector>

#include <CLI/CLI.hpp>

namespace troupe::command {

/// Those that --help shows, in its order.
inline std::vector<const CLI::App*> shown_commands(const CLI::App& of) {
  return of.get_subcommands([](const CLI::App* command) { return !command->get_group().empty(); });
}

/// The same of options, and of what is given by its place.
inline std::vector<const CLI::Option*> shown_options(const CLI::App& of) {
  return of.get_options([](const CLI::Option* option) { return !option->get_group().empty(); });
}

inline bool takes_value(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

}  // namespace troupe::command
