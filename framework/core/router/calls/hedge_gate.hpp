// The rate limit for hedged requests. A hedge is a second attempt for a call whose first attempt has exceeded
// the method's p95 latency.
//
// Hedging trades extra load for lower tail latency. That pays off while there is spare capacity, but makes an
// overload worse. Hedges therefore have a small budget of their own, and are disabled while more than a
// quarter of the replicas are hot (overloaded). In that case the whole service is slow, not one replica.
//
// A replica cannot report a queue inside its database, so the router also counts stalled attempts. No hedge
// of either kind goes to a replica at which most calls stall. If a shared dependency stalls, hedges thus
// stop, and leave it the spare capacity that it needs to catch up.
//
// Source: Dean and Barroso, "The Tail at Scale" (2013).
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "base/rpc/load_report.hpp"
#include "router/retry/token_bucket.hpp"

namespace troupe::router {

class hedge_gate {
 public:
  hedge_gate(const retry::budget_params& params, time_point now) : budget_(params, now) {}

  /// Adds to the hedge budget. Called once for each new call that has hedging enabled.
  void earn(time_point now) { budget_.earn(now); }

  /// Records a load report from the replica with index `replica`. The replica counts as overloaded (hot) for
  /// the next 2 s if it reports overload, or if its queueing delay exceeds both its service time and 1 ms.
  void record_load(std::uint32_t replica, const rpc::load_report& load, time_point now);

  /// Returns true if a hedge may be sent: the hedge budget has a token, and at most a quarter of the
  /// service's `replica_count` replicas are overloaded.
  bool is_open(std::uint32_t replica_count, time_point now) const;
  /// Charges one hedge to the budget.
  /// REQUIRES: `is_open` returned true.
  void spend(time_point now) { (void)budget_.spend(now); }

  /// The indices of a method and of a replica.
  using target = std::pair<std::uint32_t, std::uint32_t>;
  /// Each attempt counts once: when it stalls, or when it gets a response without having stalled.
  void record_stall(target stalled, time_point now);
  void record_response(target responded);
  /// Returns true if most of the last few attempts have stalled, and one of them did so after `since`.
  bool is_stalling(target candidate, time_point since) const;

 private:
  struct stall_record {
    double share = 0;  // a moving average
    time_point last_stall{};
  };

  std::map<target, stall_record> stalls_;  // empty while nothing stalls
  retry::token_bucket budget_;
  /// For each replica index, the time until which that replica counts as overloaded.
  std::vector<time_point> hot_until_;
};

}  // namespace troupe::router
