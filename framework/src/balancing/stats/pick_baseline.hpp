// The reference values against which the load balancer compares each replica when it picks one: medians and
// means over all replicas, normally for a single RPC method. Times are in seconds, and one-letter symbols
// refer to the formulas in score.hpp.
//
// Values that change with every call are updated on each pick. The medians need a pass over all replicas, so
// they are refreshed every 10 ms.
#pragma once

namespace troupe::balancing {

struct pick_baseline {
  // --- Updated on every pick ---
  double now_seconds = 0;      // the current time, as returned by `service_stats::seconds_at`
  double mean_load = 0;        // mean number of requests queued or running per replica
  double network_latency = 0;  // mean round trip minus the time reported by the replica; may be negative
  double mean_in_transit = 0;  // this router's calls per replica that are in transit on the network

  // --- Updated on every refresh ---
  double refreshed_at = 0;
  double report_decay_rate = 0;  // how fast a replica's reported load becomes stale, per second
  double median_other_load = 0;
  /// How many requests each of this router's calls counts as in a replica's load. It is at least 1, because
  /// other routers tend to pick the same replica at the same time.
  double local_call_weight = 1;
  double report_freshness = 1;     // weight of a new load report, reduced by network latency; in [0, 1]
  double decay_time = 1;           // time constant, in seconds, with which per-replica statistics decay
  double median_service_time = 0;  // median of the replicas' smoothed service times
  double group_weight = 1;         // this method's service time divided by that of an average request
  double group_service_time = 0;  // typical service time of this method: `median_service_time * group_weight`
  double median_suspend_time = 0;  // median time that this method's handlers spend awaiting
  /// The mean round-trip time of a successful call in seconds, excluding the time that its handler spent in
  /// `co_await`. 0 if unknown.
  double success_latency = 0;
  double failure_penalty = 0;       // time added to a replica's cost for each failure (P in score.hpp)
  double base_network_latency = 0;  // lower quartile of the replicas' network latencies
  double median_cost = 1;
  double p75_cost = 1;
  double mean_success_rate = 1;
  double p25_error_share = 0;  // lower quartile of the replicas' shares of application errors
  double min_error_share = 0;  // the lowest application error rate of any replica
  /// How well a replica's past service time predicts that of its next request, from 0 to 1.
  double predictability = 1;
  double hot_fraction = 0;  // fraction of replicas with more than one request waiting per worker
};

}  // namespace troupe::balancing
