#include "virtual_actors/records/records.hpp"

#include <troupe/stored.capnp.h>

#include "virtual_actors/records/flat_struct.hpp"
#include "virtual_actors/records/stored_row.hpp"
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
  root.setMinVersion(shard_directory.min_version);
  auto replicas = root.initReplicas(count_of(shard_directory.replicas));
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
    entry.setStateVersion(source.state_version);
    auto reporters = entry.initUnreachableFrom(count_of(source.unreachable_from));
    for (capnp::uint j = 0; j < reporters.size(); ++j) reporters.set(j, source.unreachable_from[j].value);
  }
  auto shards = root.initShards(count_of(shard_directory.shards));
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
  return read_stored_row<stored::Directory>(bytes, [&](stored::Directory::Reader root) {
    KJ_REQUIRE(root.getShards().size() == shards, "it does not assign every shard");
    sharding::directory parsed;
    parsed.cluster = wire::text_of(root.getCluster());
    parsed.last_rollback = root.getLastRollback();
    parsed.min_version = root.getMinVersion();
    for (const auto entry : checked_list(root.getReplicas())) {
      parsed.replicas.push_back({{{entry.getNode()}, {entry.getEpoch()}},
                                 entry.getGeneration(),
                                 wire::text_of(entry.getName()),
                                 entry.getWeight(),
                                 microseconds(entry.getLease()),
                                 entry.getHeartbeatSlot(),
                                 entry.getStateVersion()});
      auto& reporters = parsed.replicas.back().unreachable_from;
      for (const auto node : entry.getUnreachableFrom()) reporters.push_back({node});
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
    for (const auto& assignment : parsed.shards)
      if (assignment.owner && parsed.find(assignment.owner) == nullptr)
        KJ_FAIL_REQUIRE("it does not assign every shard to a known replica");
    return parsed;
  });
}

}  // namespace troupe::virtual_actors
