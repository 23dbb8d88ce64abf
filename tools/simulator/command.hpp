// The subcommand `sim` of `troupe` and `troupe_sim`: simulated clusters, with tables and charts as output.
#pragma once

#include <functional>
#include <string>

#include <CLI/CLI.hpp>

namespace troupe::simulator {

struct recorded_traffic;
/// Of the file that --traffic names; it throws as the subcommands do. Null: there is no such option.
using traffic_reader = recorded_traffic (*)(const std::string& path);

/// Adds `balance` to `to`, and says in `chosen` what is to be done after the command line has been read.
/// It throws std::runtime_error with one clear sentence when it cannot be done.
void add_balance_command(CLI::App& to, std::function<void()>& chosen, traffic_reader read = nullptr);

/// The same for `membership`.
void add_membership_command(CLI::App& to, std::function<void()>& chosen);

/// The same for `graphs`.
void add_graphs_command(CLI::App& to, std::function<void()>& chosen);

/// Adds `sim` with its subcommands.
void add_sim_command(CLI::App& to, std::function<void()>& chosen, traffic_reader read = nullptr);

}  // namespace troupe::simulator
