// Numbers a router's calls to virtual actors, and tracks which of them are unfinished. Each attempt carries
// the oldest unfinished number, so that the actor can forget the results of all earlier calls.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

namespace troupe::router {

/// `key` is the hash of an actor's key. Calls are tracked for each key, so that a slow call to one actor does
/// not make other actors keep their results for longer. Not thread-safe.
class open_actor_calls {
 public:
  /// Returns the new call's sequence number, which is higher than all earlier ones and never 0.
  std::uint64_t begin(std::uint64_t key) { return open_.emplace(key, ++last_sequence_).first->second; }
  void end(std::uint64_t key, std::uint64_t sequence) { open_.erase({key, sequence}); }
  /// REQUIRES: a call with `key` has begun and not ended.
  std::uint64_t oldest(std::uint64_t key) const { return open_.lower_bound({key, 0})->second; }

 private:
  std::uint64_t last_sequence_ = 0;
  std::set<std::pair<std::uint64_t, std::uint64_t>> open_;  // key and sequence number
};

}  // namespace troupe::router
