// Client-side adaptive throttling: a caller rejects calls locally while the replicas reject most of them.
//
// Rejecting a request still costs a replica some work. If more than half of the attempts are rejected because
// of load, the caller therefore rejects new calls itself, with
//
//   probability = max(0, (requests - K * accepts) / (requests + 1)),   K = 2
//
// The caller then sends about K times as many requests as are accepted, which is enough to notice a recovery.
// The counts decay with a time constant of half a second, and are discarded once no replica has rejected
// anything for that long. They are kept per criticality, and a less critical call is throttled at least as
// often as a more critical one.
//
// Source: Beyer et al., "Site Reliability Engineering" (2016), chapter 21, "Client-Side Throttling".
#pragma once

#include <array>

#include <troupe/method_traits.hpp>
#include <troupe/time.hpp>

namespace troupe::retry {

class throttle {
 public:
  explicit throttle(time_point now) : decayed_at_(now) {}

  /// Records that an attempt was sent. The attempt counts as accepted by its replica unless `on_rejected` or
  /// `on_timeout` reverses that.
  void on_sent(rpc::criticality criticality, time_point now);
  /// Records that a replica rejected an attempt because of load.
  void on_rejected(rpc::criticality criticality, time_point sent_at, time_point now);
  /// Records that an attempt timed out. The timeout counts as a rejection for overload only if a replica has
  /// recently rejected another attempt.
  void on_timeout(rpc::criticality criticality, time_point sent_at, time_point now);

  /// Returns true if a new call should be rejected locally, and then counts it as a request. Like the
  /// replicas, the throttle sheds the calls with the lowest `shedding_priority` (in [0, 1]) first.
  bool should_reject(rpc::criticality criticality, double shedding_priority, time_point now);
  /// Returns the probability, in [0, 1), that the client rejects a new call itself instead of sending it. It
  /// is 0 below about 40 calls per second, where throttling would save the replicas too little work.
  double probability(rpc::criticality criticality, time_point now) const;

 private:
  struct counts {
    double requests = 0;
    double accepts = 0;
    time_point active_until{};  // throttling stops at this time unless a replica rejects another attempt
  };
  counts& decayed_counts(rpc::criticality criticality, time_point now);

  std::array<counts, rpc::criticality_count> by_criticality_{};
  time_point decayed_at_;
};

}  // namespace troupe::retry
