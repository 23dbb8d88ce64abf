// Locates and reads scenario files. The built-in scenarios are read from the source tree.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::simulator {

/// Returns the scenario file for `name`, which is a path or the name of a built-in scenario. If `name` is
/// empty, returns all built-in scenarios, sorted by name. `kind` is "balance" or "membership".
/// Returns `not_found`, listing the available names, if nothing matches.
result<std::vector<std::filesystem::path>> find_scenarios(const std::string& kind, const std::string& name);

/// Returns the contents of `file`, or `not_found` if it cannot be read.
result<std::string> read_scenario_text(const std::filesystem::path& file);

}  // namespace troupe::simulator
