// Looks up a recent call by its id. Only the node that made a call keeps a record of it.
#pragma once

#include <string>

#include "connection.hpp"

namespace troupe::command {

struct found_call {
  std::string caller;  // name of the node that made the call
  response<admin::Admin::ExplainCallResults> reply;
};

/// Queries `node` for the call, or all live nodes if `node` is empty. Throws `command_error` with the reason
/// if no node returns a record.
found_call find_call(const connection& cluster, const std::string& call_id, const std::string& node = {});
/// Prints the call and all of its attempts. If `node` is empty, also prints the other calls in its trace.
void explain_call(const common_options& common, const connection& cluster, const std::string& call_id,
                  const std::string& node);

}  // namespace troupe::command
