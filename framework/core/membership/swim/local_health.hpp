// Lifeguard's local health multiplier (section IV-A): a score that estimates whether this node itself is
// unhealthy.
//
// A slow node misses acks and would suspect healthy members. The score rises on signs of a local problem: a
// failed probe, a missed nack, a suspicion about this node, or a process pause. Each successful probe lowers
// it. A higher score slows this node's probes and makes other members trust its suspicions less.
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe::membership {

class local_health {
 public:
  /// The score ranges from 0 (healthy) to `max_score`; see `options::max_local_health_multiplier`.
  explicit local_health(int max_score) : max_score_(max_score) {}

  void adjust(int delta) { value_ = std::clamp(value_ + delta, 0, max_score_); }
  void reset() { value_ = 0; }
  int value() const { return value_; }
  /// Returns the score in the one-byte form that this node attaches to its reports of suspect or dead
  /// members.
  std::uint8_t wire_value() const { return static_cast<std::uint8_t>(value_); }
  /// Returns the factor by which the probe interval and the probe timeout are scaled.
  int multiplier() const { return 1 + value_; }

 private:
  int max_score_;
  int value_ = 0;
};

}  // namespace troupe::membership
