#include <array>

#include <troupe/balancing/options.hpp>

namespace troupe::balancing {

namespace {

constexpr std::array all_weights = {
    option_of<&weights::barred>(
        "barred", at_least(0),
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
static_assert(covers<weights>(all_weights));

constexpr double many = 1'000'000;

constexpr std::array all_of_ejection = {
    option_of<&ejection_options::failures_max>("failures_max", between(1, many),
                                               "Failures in a row after which a replica is ejected."),
    option_of<&ejection_options::first>("first", above(0s),
                                        "How long a replica is out; doubled at each ejection that follows "
                                        "within the longest."),
    option_of<&ejection_options::longest>("longest", above(0s), "How long at most; not below the first."),
};

constexpr std::array ejection_internal_table = {
    internal_option<&ejection_options::requests_min>("requests_min", between(1, many)),
    internal_option<&ejection_options::success_min>("success_min", above(0).up_to(1)),
    internal_option<&ejection_options::sigmas>("sigmas", above(0)),
    internal_option<&ejection_options::slow_factor>("slow_factor", above(1)),
    internal_option<&ejection_options::jitter>("jitter", at_least(0).below(1)),
};
static_assert(covers<ejection_options>(all_of_ejection, ejection_internal_table.size()));

constexpr std::array balancing_option_table = {
    option_of<&options::warm_up>("warm_up", at_least(0s),
                                 "From a quarter of its capacity to all of it, after a return."),
    option_of<&options::affinity_load_max>(
        "affinity_load_max", above(1),
        "A key's owner keeps it up to this multiple of the mean load; where the key "
        "decides, also up to what chance alone brings it to."),
};

constexpr std::array balancing_internal_table = {
    internal_option<&options::cost_floor>("cost_floor", at_least(0s)),
    internal_option<&options::latency_decay>("latency_decay", above(0s)),
    internal_option<&options::success_prior>("success_prior", above(0).in("outcomes")),
    internal_option<&options::probes_per_call>("probes_per_call", between(0, 3)),
    internal_option<&options::bounce_cost>("bounce_cost", at_least(0s)),
    internal_option<&options::tie>("tie", at_least(0).below(1)),
};
// The other members are weight and ejection, which have their own lists.
static_assert(covers<options>(balancing_option_table, balancing_internal_table.size() + 2));

}  // namespace

option_list<weights> weights::list() { return {"balance.weight", all_weights}; }
option_list<ejection_options> ejection_options::list() {
  return {"balance.ejection", all_of_ejection, ejection_internal_table};
}
option_list<options> options::list() { return {"balance", balancing_option_table, balancing_internal_table}; }

result<void> options::validate() const {
  if (auto sound = weights::list().check(weight); !sound) return sound;
  if (auto sound = ejection_options::list().check(ejection); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  const weights& w = weight;
  if (!(w.barred > w.cost + w.load + w.zone + w.affinity + w.suspected))
    return {code::invalid_argument, "balance.weight.barred must be above the sum of all other weights"};
  if (ejection.longest < ejection.first)
    return option_error("balance.ejection.longest", format_duration(ejection.longest),
                        "at least balance.ejection.first, " + format_duration(ejection.first));
  return {};
}

}  // namespace troupe::balancing
