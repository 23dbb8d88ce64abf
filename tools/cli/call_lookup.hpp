// A recent call, found at the node that made it.
#pragma once

#include <string>

#include "connection.hpp"

namespace troupe::command {

struct found_call {
  std::string by;  // the node's name
  response<admin::Admin::ExplainCallResults> told;
};

/// `node`: the only one that is asked; empty: all. Ends the command where none remembers it, and says why.
found_call find_call(const connection& to, const std::string& call, const std::string& node = {});
/// Prints it, with all of its attempts; and the other calls of its trace, unless only `node` is to be asked.
void explain_call(const common_options& common, const connection& to, const std::string& call,
                  const std::string& node);

}  // namespace troupe::command
