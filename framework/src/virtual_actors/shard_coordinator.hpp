// The shard coordinator does the I/O for a shard_lease_manager. It fetches the membership snapshot, reads and
// writes the shard directory, and holds calls while the owner of their shard is unclear.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/sharding/shard_lease_manager.hpp"
#include "virtual_actors/wait_list.hpp"

namespace troupe::virtual_actors {

/// Why a call is not executed here, or not now.
struct redirection {
  node_id owner;  // this node, too; nobody: it is not known
  std::string why;
};

class shard_coordinator {
 public:
  /// `in` must outlive it. `changed` is told of each new directory, with the shards whose term here is over.
  shard_coordinator(const runtime_context& in,
                    std::function<void(const std::vector<sharding::shard>&)> changed);

  sharding::shard_lease_manager& leases() { return leases_; }
  const sharding::shard_lease_manager& leases() const { return leases_; }
  bool serves(sharding::shard which, time_point now) const {
    return leases_.standing_of(which, now) == sharding::shard_status::serving;
  }

  /// Every 50 ms at least.
  void tick(time_point now);
  /// Reads the directory, and writes what is to be written; once more, where it is at that already.
  void refresh_directory();
  /// The same at the next tick, for all that has changed by then.
  void refresh_directory_soon() { needs_refresh_ = true; }
  /// And is not about to have enrolled.
  bool has_left() const { return leases_.has_left() && writing_.done(); }
  /// Why keys may not be served, as the end of a sentence; empty: all is well.
  std::string trouble(time_point now) const { return problem_.empty() ? leases_.trouble(now) : problem_; }
  /// Until the next tick, or the next word of the store.
  auto news() { return waiting_.wait(); }
  /// Ends without a redirection when the shard is served, and with one after about 100 ms.
  task<std::optional<redirection>> admit(sharding::shard which);
  /// What a call is told that is not let in.
  redirection redirect(sharding::shard which, time_point now) const;

 private:
  task<> watch_members();
  task<> refresh_while_needed();
  task<result<void>> read();
  task<> write();
  storage::row directory_row() const;
  void tell_trouble(time_point now);

  const runtime_context& in_;
  std::function<void(const std::vector<sharding::shard>&)> changed_;
  sharding::shard_lease_manager leases_;
  std::uint64_t version_ = 0;  // of the directory's row
  time_point known_as_of_{};
  time_point next_look_{};
  time_point next_complaint_ = never;
  bool needs_refresh_ = false;
  std::string problem_;    // of the store, the last time
  std::string unwritten_;  // why the last write has failed
  wait_list waiting_;
  task<> watching_, refreshing_, writing_;
};

}  // namespace troupe::virtual_actors
