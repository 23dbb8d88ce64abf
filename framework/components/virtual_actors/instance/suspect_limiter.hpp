// Decides how much suspected work may run at once.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include <troupe/time.hpp>

namespace troupe::virtual_actors {

/// Limits the suspects that one node runs at once. Thread-safe.
class suspect_limiter {
 public:
  /// Points to the number of suspects that may run for as long as the permit exists.
  using permit = std::shared_ptr<const std::uint32_t>;

  /// Counts `actor` among those with a suspect. A waiting suspect must repeat this every few seconds.
  void enlist(const std::string& actor, time_point now);
  /// Returns null if the suspect must wait. Its limit is half of the enlisted actors or of `last_limit`,
  /// whichever is less. `last_limit` is 0 if it had none.
  permit try_start(std::uint32_t last_limit);

 private:
  std::mutex mutex_;
  std::set<std::string> enlisted_;
  time_point last_enlisted_{};
  std::list<permit::weak_type> running_;
};

}  // namespace troupe::virtual_actors
