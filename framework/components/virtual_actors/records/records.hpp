// Serialization of the shard directory. The format is defined in idl/troupe/stored.capnp.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/store.hpp>

#include "virtual_actors/sharding/directory.hpp"

namespace troupe::virtual_actors {

/// Returns true if `row_service` names rows that Troupe keeps for itself, such as shard directories and
/// heartbeats, rather than the rows of actors. The name of a service cannot contain '/'.
inline bool is_internal_service(std::string_view row_service) {
  return row_service.find('/') != std::string_view::npos;
}

/// The `service` of the rows of the catalog (store_catalog.hpp).
inline constexpr const char *store_id_service = "troupe/id", *schema_service = "troupe/schema";
/// The `service` of the row that names the cluster that uses the store (cluster_claim.hpp).
inline constexpr const char* claim_service = "troupe/cluster";
inline constexpr std::string_view heartbeat_suffix = "/heartbeat";

/// Returns the address of the heartbeat row of the replica with the given `heartbeat_slot`.
inline storage::row heartbeat_row(const std::string& service, std::uint32_t slot) {
  return {.service = service + std::string(heartbeat_suffix), .key = std::to_string(slot)};
}
/// Returns the key of the schema of one type of topic messages.
inline std::string message_schema_name(const std::string& service, std::uint64_t type_id) {
  return service + '/' + to_hex(type_id);
}

/// A service's shard directory is stored in a row whose `service` is the service's name plus this suffix.
inline constexpr std::string_view directory_suffix = "/directory";

/// Returns true for the rows that describe running nodes or this one store, which a copy must not have. A
/// backup includes all others, also of kinds that this release does not know.
inline bool is_transient_service(std::string_view row_service) {
  return row_service == store_id_service || row_service == claim_service ||
         row_service.ends_with(heartbeat_suffix) || row_service.ends_with(directory_suffix);
}

std::string serialize_directory(const sharding::directory& shard_directory);
/// Fails with `data_loss` if `bytes` is corrupt or does not have exactly `shards` shards.
result<sharding::directory> parse_directory(std::string_view bytes,
                                            std::uint32_t shards = sharding::shard_count);

}  // namespace troupe::virtual_actors
