// Fetches one version of a service's schema from its replicas.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <capnp/schema-loader.h>

#include <troupe/result.hpp>
#include <troupe/task.hpp>

#include "node/admin/managed_node.hpp"

namespace troupe {

/// How long to wait between two calls of `fetch_schema` for the same version.
inline constexpr duration schema_retry_delay = std::chrono::milliseconds(250);

/// A schema that has passed validation.
struct fetched_schema {
  std::shared_ptr<capnp::SchemaLoader> loader;  // owns the data of `interface`
  capnp::InterfaceSchema interface;
};

/// Asks up to three replicas that announce `digest`, and waits for at most 1 s. Each `attempt`, counted from
/// 0, asks other replicas. Errors: `data_loss` if the schema is invalid, and otherwise `unavailable`.
task<result<fetched_schema>> fetch_schema(managed_node& node, std::string service, std::uint64_t digest,
                                          std::size_t attempt);

}  // namespace troupe
