#include "virtual_actors/records.hpp"

#include <algorithm>

#include <troupe/stored.capnp.h>

#include "virtual_actors/flat_struct.hpp"
#include "virtual_actors/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

/// Converts a lease duration to microseconds. Rounds up, because a shard's next owner must wait for at least
/// the previous owner's full lease.
std::uint32_t ceil_micros(duration value) { return static_cast<std::uint32_t>(to_micros(value + 999ns)); }

}  // namespace

std::string serialize_directory(const sharding::directory& shard_directory) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<stored::Directory>();
  wire::fill(root.initCluster(wire::size_of(shard_directory.cluster)), shard_directory.cluster);
  root.setLastRollback(shard_directory.last_rollback);
  auto replicas = root.initReplicas(static_cast<capnp::uint>(shard_directory.replicas.size()));
  for (capnp::uint i = 0; i < replicas.size(); ++i) {
    const auto& source = shard_directory.replicas[i];
    auto entry = replicas[i];
    entry.setNode(source.id.node.value);
    entry.setEpoch(source.id.epoch.value);
    entry.setGeneration(source.generation);
    wire::fill(entry.initName(wire::size_of(source.name)), source.name);
    entry.setWeight(source.weight);
    entry.setLease(ceil_micros(source.lease));
    entry.setHeartbeatSlot(source.heartbeat_slot);
    auto reporters = entry.initUnreachableFrom(static_cast<capnp::uint>(source.unreachable_from.size()));
    for (capnp::uint j = 0; j < reporters.size(); ++j) reporters.set(j, source.unreachable_from[j].value);
  }
  auto shards = root.initShards(static_cast<capnp::uint>(shard_directory.shards.size()));
  for (capnp::uint i = 0; i < shards.size(); ++i) {
    const auto& source = shard_directory.shards[i];
    auto entry = shards[i];
    entry.setOwner(source.owner.value);
    entry.setPreviousOwner(source.previous_owner.value);
    entry.setTerm(source.term);
    entry.setRequiredMethod(source.required_method);
    entry.setSettledTerm(source.settled_term);
    entry.setLastDeath(source.last_death);
    entry.setPreviousDeath(source.previous_death);
    entry.setLeaseRemaining(ceil_micros(source.lease_remaining));
  }
  return std::string(flat_struct(root.asReader()).bytes());
}

result<sharding::directory> parse_directory(std::string_view bytes, std::uint32_t shards) {
  using std::chrono::microseconds;
  const auto max_replicas = bytes.size() / sizeof(capnp::word);
  sharding::directory parsed;
  const auto status = read_stored_row<stored::Directory>(bytes, [&](auto root) {
    if (root.getShards().size() != shards || root.getReplicas().size() > max_replicas) return;
    parsed.cluster = wire::text_of(root.getCluster());
    parsed.last_rollback = root.getLastRollback();
    for (const auto entry : root.getReplicas()) {
      parsed.replicas.push_back({{{entry.getNode()}, {entry.getEpoch()}},
                                 entry.getGeneration(),
                                 wire::text_of(entry.getName()),
                                 entry.getWeight(),
                                 microseconds(entry.getLease()),
                                 entry.getHeartbeatSlot()});
      auto& reporters = parsed.replicas.back().unreachable_from;
      for (const auto node : entry.getUnreachableFrom())
        if (reporters.size() < root.getReplicas().size()) reporters.push_back({node});
    }
    for (const auto entry : root.getShards())
      parsed.shards.push_back({{entry.getOwner()},
                               {entry.getPreviousOwner()},
                               entry.getTerm(),
                               microseconds(entry.getLeaseRemaining()),
                               entry.getRequiredMethod(),
                               entry.getSettledTerm(),
                               entry.getLastDeath(),
                               entry.getPreviousDeath()});
  });
  if (!status) return status.error();
  const auto has_valid_owner = [&](const auto& assignment) {
    return !assignment.owner || parsed.find(assignment.owner) != nullptr;
  };
  if (parsed.shards.empty() || !std::all_of(parsed.shards.begin(), parsed.shards.end(), has_valid_owner))
    return error{code::data_loss,
                 "the stored row is corrupt: it does not assign every shard to a known replica"};
  return parsed;
}

}  // namespace troupe::virtual_actors
