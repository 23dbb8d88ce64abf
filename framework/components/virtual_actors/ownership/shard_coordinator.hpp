// The shard coordinator does the I/O for a `shard_lease_manager`, which decides which shards (groups of
// virtual actors) this replica may serve. It fetches membership snapshots, reads and writes the stored table
// of shard owners (the directory), and publishes the result to the service's instances (instance_group.hpp).
// A node has one coordinator per service. It is single-threaded.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "virtual_actors/instance/runtime_context.hpp"
#include "virtual_actors/instance/store_clock.hpp"
#include "virtual_actors/ownership/store_catalog.hpp"
#include "virtual_actors/ownership/store_monitor.hpp"
#include "virtual_actors/sharding/shard_lease_manager.hpp"

namespace troupe::virtual_actors {

inline constexpr const char* store_rollback_message = "the actor store has lost data";

/// Records when ownership last changed, so that an instance that skips snapshots misses no loss of a shard.
struct ownership_revisions {
  /// Increases with each change of the directory or of a handoff, also across restarts of the coordinator.
  std::uint64_t current = 0;
  /// The latest revision at which all actors had to be dropped, and the reason.
  std::uint64_t last_reset = 0;
  const char* reset_reason = "";
  /// Per shard: the revision at which this replica last lost it, or at which the coordinator started. It
  /// identifies one uninterrupted period of ownership. A term cannot, because a restore can bring it back.
  std::vector<std::uint64_t> tenures;
};

/// An immutable copy of what the coordinator knows, from which each service instance decides whether it may
/// run a call. An outdated snapshot is safe, because its lease is equally outdated.
struct ownership_snapshot {
  sharding::shard_lease_manager leases;
  ownership_revisions revisions;
  std::string store_problem;       // explains to callers why the store is unusable; empty if it is usable
  time_point writable_until{};     // see `store_health::writable_until`
  time_point last_read_started{};  // of the latest successful read of the directory
  bool is_writing = false;         // a write of the directory is in flight
};

class shard_coordinator {
 public:
  /// Publishes a first snapshot, in which the replica owns no shard. `on_published` is called after each
  /// later one. `runtime` must outlive this object.
  shard_coordinator(const runtime_context& runtime, std::function<void()> on_published);
  shard_coordinator(const shard_coordinator&) = delete;

  /// Starts handoffs, and polls membership and the directory when due. Must be called at least every 50 ms.
  void tick(time_point now);
  /// Returns true if shards have to move or the replica is leaving, so that `tick` should run more often.
  bool is_handing_off() const { return has_moves_ || on_left_; }
  /// Hands off all shards to other replicas, and then calls `on_left`.
  void leave(std::function<void()> on_left);
  /// Sets the fields of `totals` that describe the shards, the store and this replica's health.
  void update_totals(actor_totals& totals, time_point now) const;

  // --- Requests of the instances ---------------------------------------------------------------------

  /// Reads the shard directory (the table of which replica owns each shard) from the store, and writes it
  /// back if this replica has changes to make. If a refresh is already running, another one follows it.
  void refresh_directory();
  /// Gives up the shards that their instances have reported as drained.
  void release_drained_shards();
  void request_heartbeat() { monitor_.request_heartbeat(); }
  void observe_redirect(node_id owner) { leases_.observe_redirect(owner); }
  void require_method(sharding::shard shard, std::uint64_t method) {
    leases_.require_method(shard, method);
    refresh_directory();
  }
  /// See `shard_lease_manager::observe_term`.
  void observe_term(sharding::shard shard, sharding::term saved_term);
  /// Logs that the store has lost data, and makes all instances and replicas drop their actors. `found_at` is
  /// the revision of ownership under which the loss was found.
  void handle_rollback(const std::string& detail, std::uint64_t found_at);

 private:
  /// Schedules `refresh_directory` for the next tick, so that several changes of shard ownership share one
  /// write to the store.
  void refresh_directory_soon() { needs_refresh_ = true; }
  /// Returns true if this replica has removed itself from the shard directory and has no write in flight that
  /// could add it again. A replica that has lost the store cannot remove itself, and leaves that to the
  /// others.
  bool has_left(time_point now) const;
  void publish();
  void pace_handoffs(time_point now);
  task<> poll_membership();
  task<> probe_connection(identity target);
  task<> refresh_while_needed();
  task<result<void>> read_directory();
  task<> write_directory();
  storage::row directory_row() const;
  void adopt_directory(sharding::directory stored, time_point request_started);
  /// Returns a message for callers that explains why the store is unusable, or an empty string.
  std::string store_problem(time_point now) const;
  void log_persistent_problem(time_point now);

  const runtime_context& runtime_;
  std::function<void()> on_published_, on_left_;
  sharding::shard_lease_manager leases_;
  store_monitor monitor_;
  store_catalog catalog_{runtime_, leases_};
  store_clock clock_{runtime_.wall_micros(), runtime_.now()};
  ownership_revisions revisions_;
  std::shared_ptr<const ownership_snapshot> published_;
  std::uint64_t rollbacks_ = 0;
  std::uint64_t version_ = 0;  // the version of the store's row that holds the shard directory
  time_point last_read_started_{};
  time_point next_poll_{};
  time_point next_problem_log_ = never;
  bool needs_refresh_ = false;
  bool is_writing_ = false;
  bool has_moves_ = false;
  std::string write_error_;  // the error of the last write; empty if it succeeded
  task<> polling_, refreshing_, writing_;
  std::list<task<>> probes_;
};

}  // namespace troupe::virtual_actors
