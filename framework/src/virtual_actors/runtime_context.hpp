// All that the virtual actors of one service on one node know of the world. A simulation gives them another.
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
#include "virtual_actors/sharding/shards.hpp"

namespace troupe::virtual_actors {

struct runtime_context {
  std::string service;
  node_id self;
  actor_class actors;
  sharding::options options;  // with a `max_memory_bytes`
  std::shared_ptr<storage::store> store;
  std::uint32_t shards = sharding::shard_count;
  std::string cluster;

  std::function<time_point()> now;
  std::function<std::uint64_t()> wall;  // microseconds since 1970
  /// Runs it in a turn of the service's actor.
  std::function<void(duration, std::function<void()>)> after;
  /// Tells it on any thread.
  std::function<void(std::function<void(sharding::membership_snapshot)>)> ask_view;
  /// Of what goes wrong, for the log.
  std::function<void(const std::string&)> complain;

  // The store's, to be awaited. They move from their argument then.
  auto load(storage::row& known) const {
    return ask<result<storage::row>>([&](auto take) { store->load(std::move(known), std::move(take)); });
  }
  auto save(storage::row& next) const {
    return ask<result<storage::save_result>>(
        [&](auto take) { store->save(std::move(next), std::move(take)); });
  }
};

/// Of one service on one node.
struct totals {
  // Now:
  std::uint64_t live = 0, bytes = 0, shards = 0;
  std::string trouble;  // as shard_coordinator::trouble
  // Since its start:
  std::uint64_t activations = 0, saves = 0, save_conflicts = 0, failed_saves = 0, reminders = 0;
  std::uint64_t handoffs = 0;    // actors
  std::uint64_t redirected = 0;  // calls
};

}  // namespace troupe::virtual_actors
