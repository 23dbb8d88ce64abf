// The parameters of load balancing. The sources of the defaults are cited next to the formulas that use them.
#pragma once

#include <cstdint>

#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/option_list.hpp"
#include "base/rpc/traffic_policy.hpp"

namespace troupe::balancing {

/// The weight of `score_term::ejected`. It exceeds the sum of all other weights, so that an ejected replica
/// is picked only if all replicas are ejected.
inline constexpr double ejected_weight = 16;

/// The parameters that are not options. Only tests and the simulator change them.
struct tuning {
  /// Added to each replica's expected latency before replicas are compared, so that differences much smaller
  /// than this have little effect. Such differences are noise, for example from a cold cache, and following
  /// them would starve idle replicas.
  duration cost_floor = 4ms;
  /// Smooths each replica's success rate by adding this many outcomes at the mean rate of all replicas.
  double success_prior = 2;
  /// The number of load probes (requests for a replica's current load) that the router sends per call. A
  /// request that a busy replica returns unexecuted (a redirect) counts as one probe. 0 disables both probes
  /// and redirects.
  double probes_per_call = .5;
  /// The assumed overhead of a redirect. A replica that is busier than the router expected returns a request
  /// unexecuted only if another replica would finish it sooner by this much plus a round trip.
  duration redirect_cost = 500us;
  /// Replicas whose load-balancing scores are within this tolerance of the best (lowest) score count as tied.
  double score_tolerance = .02;

  /// A replica needs this many recorded outcomes before it can be ejected for its success rate.
  std::uint32_t success_rate_request_volume = 20;
  /// A replica is ejected if `consecutive_failures` responses in a row are this many times slower than
  /// expected.
  double slow_factor = 10;
};

struct options : balancing_options, tuning {
  std::vector<rpc::metric_weight> metrics{};  // from the traffic policy; at most `rpc::max_load_metrics`

  /// Returns the upper bound on the duration of an ejection, before jitter.
  duration max_ejection_time() const { return 30 * outlier_detection.base_ejection_time; }
  /// Returns `invalid_argument`, naming the option, its value and its bounds, if an option is out of range.
  result<void> validate() const;
};

option_list<balancing_options> balancing_option_list();
option_list<weights> weight_list();
option_list<outlier_detection_options> outlier_detection_option_list();
option_list<tuning> tuning_list();

}  // namespace troupe::balancing
