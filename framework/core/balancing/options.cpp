#include "balancing/options.hpp"

#include <array>

namespace troupe::balancing {

namespace {

constexpr std::array weight_option_table = {
    option_of<&weights::cost>("cost", at_least(0),
                              "Score weight of the expected time until a call succeeds. Raising it favors "
                              "fast, reliable replicas."),
    option_of<&weights::slow>(
        "slow", at_least(0),
        "Score penalty for a replica whose handlers take longer than those of the others. "
        "Raising it lowers the p99 latency, but makes more calls wait for fast replicas."),
    option_of<&weights::load>(
        "load", at_least(0),
        "Score weight of a replica's requests in flight. Raising it spreads load more evenly."),
    option_of<&weights::zone>("zone", at_least(0),
                              "Score weight of the distance to a replica. Raising it keeps more calls on the "
                              "same node or in the same zone."),
    option_of<&weights::affinity>(
        "affinity", at_least(0),
        "Score bonus for the replica that the call's affinity key hashes to. At 0.5 or more, latency and "
        "errors alone never divert such calls to another replica."),
    option_of<&weights::suspected>("suspected", at_least(0),
                                   "Score penalty for a replica whose node is suspected of having failed."),
};
static_assert(covers_all_members<weights>(weight_option_table));

constexpr double max_count = 1'000'000;

constexpr std::array outlier_option_table = {
    option_of<&outlier_detection_options::consecutive_failures>(
        "consecutive_failures", between(1, max_count),
        "Number of consecutive failures after which a replica is ejected."),
    option_of<&outlier_detection_options::base_ejection_time>(
        "base_ejection_time", above(0s).up_to(to_bound(24h)),
        "Duration of a replica's first ejection. Doubles for each ejection that follows soon after, up to 30 "
        "times this value."),
};

static_assert(covers_all_members<outlier_detection_options>(outlier_option_table));

constexpr std::array balancing_option_table = {
    option_of<&balancing_options::slow_start_window>(
        "slow_start_window", at_least(0s),
        "Time over which the minimum share of a replica that joins a running service rises, so that it warms "
        "up even if it is slow at first. 0 disables slow start."),
    option_of<&balancing_options::hash_balance_factor>(
        "hash_balance_factor", above(1),
        "Load limit for key affinity, as a multiple of the mean replica load. Calls go to the replica that "
        "their affinity key hashes to unless that replica's load exceeds the limit. The consistent_hash "
        "policy also tolerates random variation above this limit."),
};

// The two remaining members, `weight` and `outlier_detection`, have their own option lists.
static_assert(covers_all_members<balancing_options>(balancing_option_table, 2));

constexpr std::array balancing_tuning_table = {
    internal_option<&tuning::cost_floor>("cost_floor", at_least(0s)),
    internal_option<&tuning::success_prior>("success_prior", above(0).with_unit("outcomes")),
    internal_option<&tuning::probes_per_call>("probes_per_call", between(0, 3)),
    internal_option<&tuning::redirect_cost>("redirect_cost", at_least(0s)),
    internal_option<&tuning::score_tolerance>("score_tolerance", at_least(0).below(1)),
    internal_option<&tuning::success_rate_request_volume>("success_rate_request_volume",
                                                          between(1, max_count)),
    internal_option<&tuning::slow_factor>("slow_factor", above(1)),
};
static_assert(covers_all_members<tuning>(balancing_tuning_table));

}  // namespace

option_list<balancing_options> balancing_option_list() { return {"balancing", balancing_option_table}; }

option_list<weights> weight_list() { return {"balancing.weight", weight_option_table}; }

option_list<outlier_detection_options> outlier_detection_option_list() {
  return {"balancing.outlier_detection", outlier_option_table};
}

option_list<tuning> tuning_list() { return {"balancing", balancing_tuning_table}; }

result<void> options::validate() const {
  if (auto status = weight_list().check(weight); !status) return status;
  if (auto status = outlier_detection_option_list().check(outlier_detection); !status) return status;
  if (auto status = balancing_option_list().check(*this); !status) return status;
  if (auto status = tuning_list().check(*this); !status) return status;
  if (!(weight.cost + weight.slow + weight.load + weight.zone + weight.affinity + weight.suspected <
        ejected_weight))
    return {
        code::invalid_argument,
        "the sum of the balancing.weight options must be below 16, which is the penalty for being ejected"};
  return {};
}

}  // namespace troupe::balancing
