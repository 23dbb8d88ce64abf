// The dependencies of one service's virtual actors on one node: configuration, clocks, scheduling,
// membership, storage and logging. They are injected so that a simulation can replace them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <troupe/virtual_actor.hpp>
#include <troupe/virtual_actors/sharding/options.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

#include "api/callback_awaiter.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"
#include "virtual_actors/sharding/shard_placement.hpp"

namespace troupe::virtual_actors {

struct runtime_context {
  std::string service;
  node_id self;
  actor_class actors;
  sharding::options options;  // `max_memory_bytes` is the effective limit here, even if configured as 0
  std::shared_ptr<storage::store> store;
  std::uint32_t shards = sharding::shard_count;
  std::string cluster;

  std::function<time_point()> now;
  std::function<std::uint64_t()> wall_micros;  // microseconds since the Unix epoch
  /// Runs a callback after a delay, on the run queue of the service that hosts the actors.
  std::function<void(duration, std::function<void()>)> run_after;
  /// Requests a membership snapshot. The callback may run on any thread.
  std::function<void(std::function<void(sharding::membership_snapshot)>)> fetch_membership;
  /// Logs an error. Messages may be dropped by rate limiting.
  std::function<void(const std::string&)> log_error;
  /// Creates the context of one run of a hook.
  std::function<std::unique_ptr<context>(background_state&)> make_context;
  /// Carries the calls that deliver durable messages.
  std::shared_ptr<router::channel> channel;

  // The `activation_manager` sets the next two members.

  /// Returns the time of the `reminder_clock`, in microseconds since the Unix epoch.
  std::function<std::uint64_t()> reminder_time;
  /// Called if an actor's `next_alarm` has changed outside a turn.
  std::function<void(activation&)> on_alarm_changed;

  // Awaitable versions of the store's operations. They move from their argument when they are awaited.
  auto load(storage::row& query) const {
    return await_callback<result<storage::row>>(
        [&](auto on_done) { store->load(std::move(query), std::move(on_done)); });
  }
  auto save(storage::row_update& update) const {
    return await_callback<result<storage::save_result>>(
        [&](auto on_done) { store->save(std::move(update), std::move(on_done)); });
  }
};

/// The statistics of one service's virtual actors on one node.
struct actor_totals {
  // Gauges: the active actors, their memory in bytes, and the shards that this replica owns.
  std::uint64_t live = 0, bytes = 0, shards = 0;
  /// A problem with shard ownership that needs an operator's attention if it persists, or empty if there is
  /// none. See `shard_coordinator::health_problem`.
  std::string health_problem;
  // Counts since the service started.
  std::uint64_t activations = 0, saves = 0, save_conflicts = 0, failed_saves = 0, reminders = 0;
  std::uint64_t dead_letters = 0, duplicate_calls = 0, messages_sent = 0;
  std::uint64_t handoffs = 0;  // actors unloaded because they moved to another replica
  /// Calls returned unexecuted because this replica did not serve the actor's shard.
  std::uint64_t redirected = 0;
};

}  // namespace troupe::virtual_actors
