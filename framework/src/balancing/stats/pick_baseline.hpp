// What one pick needs to know of all replicas together: the yardstick that each of them is held against.
//
// What changes with every call is taken at every look; the medians, which need a pass over all replicas, are
// refreshed every 10 ms.
#pragma once

namespace troupe::balancing {

struct pick_baseline {
  // --- At every look ---
  double seconds = 0;     // since the evidence began
  double load_mean = 0;   // of R_i
  double path = 0;        // of a round trip, what reports leave unexplained: the usual, s, signed
  double on_the_way = 0;  // calls of ours to a replica that are not there: the mean

  // --- At every refresh ---
  double refreshed = 0;      // when, in the same seconds
  double report_fading = 0;  // 1 / tau of others' load
  double others_median = 0;
  double own_scale = 1;  // what one call of ours there counts for, >= 1
  double news_kept = 1;  // of what a replica tells, what is still so when a request that is sent then arrives
  double memory = 1;     // s: what is known of a replica fades so fast
  double service = 0;    // median over the replicas of their smoothed service time, s
  double weight = 1;   // of the method group: its requests take so much longer to serve than the mean request
  double base = 0;     // service * weight: what a request of the group takes to serve at a usual replica, s
  double awaited = 0;  // what a request of the group usually awaits there beside that: the median, s
  double success_latency = 0;  // mean round trip of a successful call without `awaited`, s; 0: unknown
  double penalty = 0;          // P: what a failure is charged, s
  double path_least = 0;       // the way that every call has: the lower quartile of all, s
  double cost_median = 1;
  double cost_upper = 1;    // 75th percentile
  double success = 1;       // the mean of all
  double errors = 0;        // share of errors among the answers of a replica that has few of them
  double errors_least = 0;  // the lowest such share of any replica, however few its responses
  double trust = 1;         // in differences of service time between the replicas, in [0, 1]
  double hot = 0;           // share of the replicas with more than one request waiting per worker
};

}  // namespace troupe::balancing
