// Client-side adaptive throttling: a caller rejects calls locally while the replicas reject most of them.
//
// A rejection also costs its replica some work. So if more than half of the attempts are rejected because of
// load, the caller rejects new calls itself, with
//
//   probability = max(0, (requests - K * accepts) / (requests + 1)),   K = 2
//
// It then sends about K times what is accepted, which is enough to notice a recovery. The counts decay with a
// time constant of half a second, and are discarded once no replica has rejected anything for that long.
// They are kept per criticality, and a less critical call is throttled at least as often as a more critical
// one.
//
// Source: Beyer et al., "Site Reliability Engineering" (2016), chapter 21, "Client-Side Throttling".
#pragma once

#include <array>

#include <troupe/base/time.hpp>
#include <troupe/rpc/criticality.hpp>

namespace troupe::retry {

class throttle {
 public:
  explicit throttle(time_point now) : decayed_at_(now) {}

  /// An attempt was sent. It counts as accepted until it is rejected.
  void sent(rpc::criticality criticality, time_point now);
  /// A replica rejected, because of load, an attempt that was sent at `sent`.
  void refused(rpc::criticality criticality, time_point sent, time_point now);
  /// An attempt timed out. That counts as a rejection only while other attempts are being rejected.
  void unanswered(rpc::criticality criticality, time_point sent, time_point now);

  /// Whether to reject a new call locally; if so, it is counted. Calls with the lowest `level`
  /// (troupe/detail/rpc/shedding_level.hpp) are rejected, as at the replicas.
  bool refuses(rpc::criticality criticality, double level, time_point now);
  /// In [0, 1). It is 0 below about 40 calls a second, where throttling would save too little.
  double probability(rpc::criticality criticality, time_point now) const;

 private:
  struct counts {
    double requests = 0;
    double accepts = 0;
    time_point active_until{};  // shortly after the last rejection by a replica
  };
  counts& decayed(rpc::criticality criticality, time_point now);

  std::array<counts, rpc::criticality_count> by_criticality_{};
  time_point decayed_at_;
};

}  // namespace troupe::retry
