// The attempts to fire one reminder or to deliver one message: their count, the backoff and the dead-letter
// state. Times are in Unix microseconds.
//
// An attempt is committed to the store before it starts, together with the process that runs it. The next
// owner can therefore tell an attempt that crashed its node from one that was only interrupted.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/ids.hpp>
#include <troupe/options/service_config.hpp>
#include <troupe/stored.capnp.h>

#include "actors/budget.hpp"
#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::virtual_actors {

/// Work is quarantined once this many nodes have crashed while they ran it. One or two may be a coincidence.
inline constexpr std::uint32_t max_crashes = 3;

/// What this replica knows when it starts an attempt.
struct attempt_context {
  identity self;
  const sharding::membership_snapshot& membership;
  const actor_options& options;
  std::uint64_t now = 0;
  const sharding::directory& owners;
  /// The node runs one attempt at a time of the work that a further crash would quarantine.
  const std::shared_ptr<runtime::budget>& last_attempts;

  /// Returns true if this replica has taken over `shard` from an owner that did not hand it off.
  bool follows_crash(sharding::shard shard) const {
    return owners.shards[shard].lease_remaining > duration::zero();
  }
  /// Returns true unless the process `runner` is still running or has shut down gracefully.
  bool has_crashed(const identity& runner) const;
};

using attempt_permit = std::shared_ptr<runtime::permit>;

struct retry_state {
  std::uint32_t attempts = 0;  // the attempts that have started
  std::uint32_t failures = 0, crashes = 0;
  identity runner{};           // the process of an attempt that has not finished; unset if there is none
  bool has_committed = false;  // that attempt has committed changes, so it must not be repeated
  bool is_dead = false;        // no further attempt starts
  std::uint64_t not_before = 0;
  std::string last_error;

  /// Counts an attempt that is about to start. Keep the result until the attempt's outcome is durable.
  /// Returns null instead if the work has become a dead letter, or must wait until `not_before`. `seed`
  /// should differ between pieces of work.
  attempt_permit begin_attempt(const attempt_context& replica, std::uint64_t seed);
  void fail_attempt(std::string_view reason, std::uint64_t now, const actor_options& options);
  /// Ends an attempt that has failed through no fault of the work, so that other work goes first.
  void postpone(std::string_view reason, std::uint64_t now);
  void give_up(std::string_view reason);

  static retry_state read(stored::Retry::Reader source);
  void write(stored::Retry::Builder target) const;
};

inline identity read_runner(stored::Runner::Reader source) {
  return {{source.getNode()}, {source.getEpoch()}};
}
inline void write_runner(stored::Runner::Builder target, const identity& runner) {
  target.setNode(runner.node.value);
  target.setEpoch(runner.epoch.value);
}

}  // namespace troupe::virtual_actors
