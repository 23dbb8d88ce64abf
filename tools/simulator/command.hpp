// The command-line interface of the simulator, shared by `troupe sim` and the standalone program
// `troupe_sim`. Each subcommand runs simulations in virtual time and prints the results as a table or as
// JSON.
#pragma once

#include <functional>
#include <string>

#include <CLI/CLI.hpp>

namespace troupe::simulator {

/// Adds the `balance` subcommand to `parent`. If the user selects this subcommand, parsing sets `action` to a
/// function that runs it and throws `std::runtime_error` on failure.
void add_balance_command(CLI::App& parent, std::function<void()>& action);

/// Adds the `membership` subcommand to `parent`. If the user selects this subcommand, parsing sets `action`
/// to a function that runs it.
void add_membership_command(CLI::App& parent, std::function<void()>& action);

/// Adds the `sim` command with the subcommands `balance` and `membership`.
void add_sim_command(CLI::App& parent, std::function<void()>& action);

}  // namespace troupe::simulator
