// Prints a status line to stderr every second while the demo runs: throughput, latency, failures and each
// replica's share of the traffic.
#pragma once

#include <atomic>
#include <map>
#include <set>
#include <string>
#include <thread>

#include "fixture.hpp"

namespace troupe::demo {

class live_view {
 public:
  explicit live_view(const fixture& env);
  ~live_view();

 private:
  void run();
  std::string next_status_line();

  const fixture& env_;
  time_point started_;
  time_point last_printed_;
  std::map<std::string, std::uint64_t> last_counts_;
  std::set<std::string> replicas_;  // all that have ever responded
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace troupe::demo
