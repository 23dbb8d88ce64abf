// The shard coordinator does the I/O for a `shard_lease_manager`, which decides which shards (groups of
// virtual actors) this replica may serve. It fetches membership snapshots, reads and writes the stored table
// of shard owners (the directory), and makes calls wait while the owner of their shard is uncertain.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/sharding/shard_lease_manager.hpp"
#include "virtual_actors/store_monitor.hpp"
#include "virtual_actors/wait_list.hpp"

namespace troupe::virtual_actors {

/// The response to a call that this replica cannot execute, at least not now.
struct redirection {
  node_id owner;  // the node to try next, which may be this one; unset if the owner is unknown
  std::string reason;
};

class shard_coordinator {
 public:
  /// Receives shards whose actors must be dropped immediately, and the reason.
  using change_listener = std::function<void(const std::vector<sharding::shard>&, const char* reason)>;

  /// `on_change` is called for each new version of the shard directory, which records the owner of each
  /// shard. It receives the shards that this replica has lost, including any that the replica has since
  /// regained. It receives all shards if the store has lost data. `runtime` must outlive this object, which
  /// sets the functions by which `runtime` reports to it.
  shard_coordinator(runtime_context& runtime, change_listener on_change);

  sharding::shard_lease_manager& leases() { return leases_; }
  const sharding::shard_lease_manager& leases() const { return leases_; }
  bool serves(sharding::shard shard, time_point now) const {
    return leases_.status_of(shard, now) == sharding::shard_status::serving;
  }

  /// Wakes waiting calls, and polls membership and the directory when due. Must be called at least every 50
  /// ms.
  void tick(time_point now);
  /// Reads the shard directory (the table of which replica owns each shard) from the store, and writes it
  /// back if this replica has changes to make. If a refresh is already running, another one follows it.
  void refresh_directory();
  /// Schedules `refresh_directory` for the next tick, so that several changes of shard ownership share one
  /// write to the store.
  void refresh_directory_soon() { needs_refresh_ = true; }
  /// Returns true if this replica has removed itself from the shard directory and has no write in flight that
  /// could add it again. A replica that has lost the store cannot remove itself, and leaves that to the
  /// others.
  bool has_left() const {
    return (leases_.has_left() && writing_.done()) || monitor_.has_lost_store(runtime_.now());
  }
  /// Sets the fields of `totals` that describe the store and this replica's health.
  void update_totals(actor_totals& totals, time_point now) const;
  /// Returns an awaitable that completes when `tick` next runs or the store next responds, whichever is
  /// first.
  auto wait_for_update() { return waiters_.wait(); }
  /// Waits until this replica serves `shard`, and then returns nullopt. Instead returns where to retry the
  /// call (a `redirection`) if another replica owns the shard, if the store is failing, or if the wait
  /// exceeds about 100 ms.
  task<std::optional<redirection>> admit(sharding::shard shard);
  /// Returns where to retry a call that this replica cannot execute for `shard`, and the reason.
  redirection redirect(sharding::shard shard, time_point now) const;

 private:
  task<> poll_membership();
  task<> refresh_while_needed();
  task<result<void>> read_directory();
  task<> write_directory();
  storage::row directory_row() const;
  void adopt_directory(sharding::directory stored, time_point request_started);
  void handle_rollback(const std::string& detail);
  /// Returns a message for callers that explains why the store is unusable, or an empty string.
  std::string store_problem(time_point now) const;
  void log_persistent_problem(time_point now);

  const runtime_context& runtime_;
  change_listener on_change_;
  sharding::shard_lease_manager leases_;
  store_monitor monitor_;
  std::uint64_t rollbacks_ = 0;
  std::uint64_t version_ = 0;  // the version of the store's row that holds the shard directory
  time_point last_read_started_{};
  time_point next_poll_{};
  time_point next_problem_log_ = never;
  bool needs_refresh_ = false;
  std::string write_error_;  // the error of the last write; empty if it succeeded
  wait_list waiters_;
  task<> polling_, refreshing_, writing_;
};

}  // namespace troupe::virtual_actors
