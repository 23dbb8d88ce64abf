// What may be tuned in choosing a replica: the weights of the score, how fast evidence fades, and when a
// replica is ejected. Every default is from balancing research cited beside the formula that uses it. What
// each option is, and its bounds, stands in the lists.
#pragma once

#include <cstdint>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::balancing {

/// The w_i of S = sum of w_i * s_i. Each s_i is described in score.hpp. `ejected` outweighs the sum of the
/// others, so that an ejected replica is only taken when all are; keep it so.
struct weights {
  double ejected = 16;
  double cost = 1;
  double load = .1875;
  double zone = .125;
  /// Keep it below cost / 2, which is the most that a replica's cost term can exceed the median's. Otherwise
  /// no latency or error rate moves a key until its owner is ejected.
  double affinity = .35;
  double suspected = 1;

  static option_list<weights> list();
};

/// When a replica is taken out, and for how long. Envoy's outlier detection is the model, except that nobody
/// is ejected when most would be.
struct outlier_detection_options {
  std::uint32_t consecutive_failures = 5;  // higher: slower to notice, fewer false alarms
  duration base_ejection_time = 1s;
  duration max_ejection_time = 30s;

  // Internal: the members below are not options. They exist for tests and the simulator.

  // A replica is ejected for its success rate if it has at least `success_rate_request_volume` outcomes, and
  // the rate is both below `min_success_rate` and `success_rate_stdev_factor` standard deviations below that
  // of its peers.
  std::uint32_t success_rate_request_volume = 20;
  double min_success_rate = .8;
  double success_rate_stdev_factor = 1.9;
  // A replica is ejected if `consecutive_failures` responses in a row are this many times slower than
  // expected.
  double slow_factor = 10;
  // The random share of the ejection time, so that routers do not all return to a replica at once.
  double jitter = .2;

  static option_list<outlier_detection_options> list();
};

struct options {
  weights weight;
  outlier_detection_options outlier_detection;
  duration slow_start_window = 3s;
  double hash_balance_factor = 1.25;

  // Internal: the members below are not options. They exist for tests and the simulator.

  // Added to every expected cost before costs are compared (see cost_scale). Much smaller differences come
  // from the machine (a cold cache, a wake-up), and choosing by them would starve idle replicas.
  duration cost_floor = 4ms;
  // How long a slow response affects the latency estimate.
  duration latency_decay = 3s;
  // The weight of the mean success rate of all replicas in each replica's rate, in outcomes.
  double success_prior = 2;
  // Load probes per call; 0 disables them. A request that a replica sends back counts as one.
  double probes_per_call = .5;
  // A replica that is busier than expected sends a request back if that saves this much plus the round trip.
  duration redirect_cost = 500us;
  // Scores this close to the lowest count as equal.
  double score_tolerance = .02;

  static option_list<options> list();
  /// Errors: invalid_argument naming the option, its value and its bounds.
  result<void> validate() const;
};

}  // namespace troupe::balancing
