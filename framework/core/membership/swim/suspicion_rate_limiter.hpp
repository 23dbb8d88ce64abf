// A fixed-window rate limit on how many suspicions this node accepts from each reporting member. Every
// suspected node must gossip a refutation, so the limit bounds the traffic that a faulty or malicious member
// can cause.
#pragma once

#include <cstddef>
#include <map>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

namespace troupe::membership {

class suspicion_rate_limiter {
 public:
  /// Allows `limit` suspicions per reporter in each `window`.
  suspicion_rate_limiter(int limit, duration window) : limit_(limit), window_(window) {}

  /// Counts one suspicion raised by the member `reporter`. Returns false if that member is over its limit, or
  /// if `max_reporters` other members are already being tracked in this window.
  bool admit(node_id reporter, time_point now) {
    if (now >= window_end_) {
      counts_.clear();
      window_end_ = now + window_;
    }
    if (counts_.size() >= max_reporters && !counts_.contains(reporter)) return false;
    return ++counts_[reporter] <= limit_;
  }

 private:
  static constexpr std::size_t max_reporters = 4096;

  int limit_;
  duration window_;
  time_point window_end_ = time_point::min();
  std::map<node_id, int> counts_;
};

}  // namespace troupe::membership
