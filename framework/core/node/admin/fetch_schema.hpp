// Fetches one version of a service's schema from its replicas.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <capnp/schema-loader.h>

#include <troupe/result.hpp>
#include <troupe/task.hpp>

#include "node/admin/managed_node.hpp"

namespace troupe {

/// A schema that has passed validation.
struct fetched_schema {
  std::shared_ptr<capnp::SchemaLoader> loader;  // owns the data of `interface`
  capnp::InterfaceSchema interface;
};

/// Asks the replicas that announce `digest`, three at a time, for at most 1 s in each attempt. Passes the
/// outcome of each attempt to `on_attempt`, and retries with backoff for as long as that returns true.
/// Errors: `data_loss` if the schema is invalid, and otherwise `unavailable`.
task<> fetch_schema(managed_node& node, std::string service, std::uint64_t digest,
                    std::function<bool(const result<fetched_schema>&)> on_attempt);

}  // namespace troupe
