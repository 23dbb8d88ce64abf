// The options that set the metadata and the end user of the calls that a command makes.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/client.hpp>
#include <troupe/principal.hpp>

#include "command.hpp"

namespace troupe::command {

struct caller_options {
  std::vector<std::pair<std::string, std::string>> metadata;  // of two equal keys, the later wins
  std::optional<end_user> user;

  /// Adds the metadata and the end user to a call that has not been sent.
  template <class Call>
  void apply_to(Call& unsent) const {
    // NOLINTBEGIN(bugprone-use-after-move): these functions change the call in place
    for (const auto& [key, value] : metadata) (void)std::move(unsent).metadata(key, value);
    if (user) (void)std::move(unsent).as_user(*user);
    // NOLINTEND(bugprone-use-after-move)
  }
};

/// Adds `--metadata KEY=VALUE`, `--as-user SUBJECT` and `--claim NAME=VALUE`.
void add_caller_options(CLI::App* command, caller_options& options);

}  // namespace troupe::command
