#include <array>

#include <troupe/balancing/options.hpp>

namespace troupe::balancing {

namespace {

constexpr std::array all_weights = {
    option_of<&weights::ejected>(
        "ejected", at_least(0),
        "Of a replica that is ejected or whose link does not answer; more than all other weights together."),
    option_of<&weights::cost>("cost", at_least(0), "Of the expected time to a success."),
    option_of<&weights::load>("load", at_least(0),
                              "Of the requests there for each that can be served at once."),
    option_of<&weights::zone>("zone", at_least(0), "Of the distance."),
    option_of<&weights::affinity>("affinity", at_least(0),
                                  "The preference for the owner of the call's affinity key. From 0.5 on, "
                                  "latency and errors alone do not move a key."),
    option_of<&weights::suspected>("suspected", at_least(0),
                                   "Of a node that membership suspects, or that is degraded."),
};
static_assert(covers_all_members<weights>(all_weights));

constexpr double many = 1'000'000;

constexpr std::array all_of_ejection = {
    option_of<&outlier_detection_options::consecutive_failures>(
        "consecutive_failures", between(1, many), "Failures in a row after which a replica is ejected."),
    option_of<&outlier_detection_options::base_ejection_time>(
        "base_ejection_time", above(0s),
        "How long a replica is out; doubled at each ejection that follows "
        "within max_ejection_time."),
    option_of<&outlier_detection_options::max_ejection_time>(
        "max_ejection_time", above(0s), "How long at most; not below base_ejection_time."),
};

constexpr std::array ejection_internal_table = {
    internal_option<&outlier_detection_options::success_rate_request_volume>("success_rate_request_volume",
                                                                             between(1, many)),
    internal_option<&outlier_detection_options::min_success_rate>("min_success_rate", above(0).up_to(1)),
    internal_option<&outlier_detection_options::success_rate_stdev_factor>("success_rate_stdev_factor",
                                                                           above(0)),
    internal_option<&outlier_detection_options::slow_factor>("slow_factor", above(1)),
    internal_option<&outlier_detection_options::jitter>("jitter", at_least(0).below(1)),
};
static_assert(covers_all_members<outlier_detection_options>(all_of_ejection, ejection_internal_table.size()));

constexpr std::array balancing_option_table = {
    option_of<&options::slow_start_window>("slow_start_window", at_least(0s),
                                           "From a quarter of its capacity to all of it, after a return."),
    option_of<&options::hash_balance_factor>(
        "hash_balance_factor", above(1),
        "A key's owner keeps it up to this multiple of the mean load; where the key "
        "decides, also up to what chance alone brings it to."),
};

constexpr std::array balancing_internal_table = {
    internal_option<&options::cost_floor>("cost_floor", at_least(0s)),
    internal_option<&options::latency_decay>("latency_decay", above(0s)),
    internal_option<&options::success_prior>("success_prior", above(0).with_unit("outcomes")),
    internal_option<&options::probes_per_call>("probes_per_call", between(0, 3)),
    internal_option<&options::redirect_cost>("redirect_cost", at_least(0s)),
    internal_option<&options::score_tolerance>("score_tolerance", at_least(0).below(1)),
};
// The other members are weight and outlier_detection, which have their own lists.
static_assert(covers_all_members<options>(balancing_option_table, balancing_internal_table.size() + 2));

}  // namespace

option_list<weights> weights::list() { return {"balancing.weight", all_weights}; }
option_list<outlier_detection_options> outlier_detection_options::list() {
  return {"balancing.outlier_detection", all_of_ejection, ejection_internal_table};
}
option_list<options> options::list() {
  return {"balancing", balancing_option_table, balancing_internal_table};
}

result<void> options::validate() const {
  if (auto sound = weights::list().check(weight); !sound) return sound;
  if (auto sound = outlier_detection_options::list().check(outlier_detection); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  const weights& w = weight;
  if (!(w.ejected > w.cost + w.load + w.zone + w.affinity + w.suspected))
    return {code::invalid_argument, "balancing.weight.ejected must be above the sum of all other weights"};
  if (outlier_detection.max_ejection_time < outlier_detection.base_ejection_time)
    return option_error("balancing.outlier_detection.max_ejection_time",
                        format_duration(outlier_detection.max_ejection_time),
                        "at least balancing.outlier_detection.base_ejection_time, " +
                            format_duration(outlier_detection.base_ejection_time));
  return {};
}

}  // namespace troupe::balancing
