// How the virtual actors of a service are kept: service_config::actors, whose list has the bounds.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe {

/// What holds of one key while nodes are wrong about each other. In every mode, a retried idempotent write
/// is not linearizable: it can run again after a later write and overwrite that one.
enum class consistency : std::uint8_t {
  /// For caches: each replica goes by its own view, and needs no store in common with the others.
  none,
  /// Calls that save are linearizable. One that only reads may get a former owner's answer, until that has
  /// read the directory again.
  fence,
  /// All calls are linearizable, while no clock runs a tenth faster than another. Nothing is answered
  /// without the store.
  lease,
};

/// What a node does that reaches less than half of the members it knew.
enum class minority_policy : std::uint8_t { reject, serve };

}  // namespace troupe

namespace troupe::sharding {

struct options {
  troupe::consistency consistency = consistency::fence;
  troupe::minority_policy minority = minority_policy::reject;
  /// The keys of a dead node wait a tenth longer. The directory is read at least five times in it.
  duration lease = 1s;
  /// Actors move to a replica that has joined within about that time, evenly.
  duration rebalance_window = 5s;
  /// An actor that nobody has called for so long is deactivated.
  duration idle_timeout = 15min;
  // Beyond either, the idlest are deactivated.
  std::uint32_t max_activations = 2'000'000;
  /// Of objects, keys and states; 0: half of the machine's, or of the cgroup's.
  std::uint64_t max_memory_bytes = 0;
  /// Calls that wait for one actor. Further ones fail, so that one key does not take the room of all.
  std::uint32_t max_queued_calls = 256;
};

}  // namespace troupe::sharding
