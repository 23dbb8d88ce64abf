// The built-in load balancing policies.
#include <algorithm>
#include <array>
#include <limits>
#include <memory>
#include <vector>

#include <troupe/balancing/policy.hpp>

#include "balancing/options.hpp"
#include "balancing/policy_kind.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/score.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

namespace {

template <policy_kind Kind>
class built_in : public policy {
 public:
  std::string_view name() const final { return to_string(Kind); }
};

/// Lowest-score policy: picks uniformly among the replicas whose score (see score.hpp) is within
/// `options::score_tolerance` of the lowest. A call with an affinity key goes to the replica that consistent
/// hashing assigns to that key, unless that replica's score exceeds the lowest by more than
/// `weights::affinity` plus the tolerance. O(replicas).
class dynamic_score final : public built_in<policy_kind::dynamic_score> {
 public:
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override {
    if (args.key) {
      const options& settings = replicas.settings();
      if (const auto owner = replicas.owner(*args.key, replicas.soft_load_bound())) {
        // Distance does not count against the owner, so that callers in all zones agree on it. Neither does
        // the `slow` term, because an owner may be slow only until its keys are in its cache.
        const auto affinity_score = [&, &baseline = replicas.baseline(),
                                     costs = replicas.costs()](replica_index i) {
          const auto distance_index = static_cast<std::size_t>(replicas.all_replicas().distance_to(i));
          return replicas.score(i) - settings.weight.zone * baseline.zone_terms[distance_index] -
                 settings.weight.slow * costs.slow_term(replicas.slowness(i));
        };
        double lowest = affinity_score(*owner);
        for (const replica_index i : replicas) lowest = std::min(lowest, affinity_score(i));
        const double score_gap = affinity_score(*owner) - lowest;
        if (lowest < 0 || score_gap <= settings.weight.affinity + settings.score_tolerance) return {*owner};
      }
    }
    return replicas.pick_lowest(random);
  }
};

/// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2018): picks the replica that
/// ranks highest for the call's affinity key (see replica_table.hpp), among those within the load bound.
/// Picks the lowest score if the call has no key, or if all replicas exceed the bound. O(replicas).
class consistent_hash final : public built_in<policy_kind::consistent_hash> {
 public:
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override {
    const auto owner = args.key ? replicas.owner(*args.key, replicas.hard_load_bound()) : std::nullopt;
    return owner ? pick_result{*owner} : replicas.pick_lowest(random);
  }
};

/// Returns the candidate with the lowest `cost_of(replica)`, which must be positive. Costs within a factor of
/// 1 + `options::score_tolerance` of the minimum are ties, and are broken at random. Two rules override the
/// cost. A new or previously ejected replica wins if it is due for a call that tests its health. A replica
/// ranks last if its node is suspected of having failed or its first response is still pending.
///
/// `costs` is scratch space that the caller keeps, so that a pick does not allocate. O(candidates).
template <class CostFunction>
replica_index pick_min(const candidates& replicas, std::vector<double>& costs, random_source& random,
                       CostFunction cost_of) {
  constexpr double deprioritized_factor = 1e6;
  costs.resize(replicas.size());
  double min_cost = std::numeric_limits<double>::infinity();
  for (std::size_t k = 0; k < replicas.size(); ++k) {
    const replica_index i = replicas[k];
    if (replicas.needs_trial(i)) return i;
    costs[k] = cost_of(i) * (replicas.is_deprioritized(i) ? deprioritized_factor : 1);
    min_cost = std::min(min_cost, costs[k]);
  }
  const double limit = min_cost * (1 + replicas.settings().score_tolerance);
  std::uint32_t tie_count = 0;
  for (const double cost : costs) tie_count += cost <= limit;
  std::uint32_t ties_to_skip = random.below(tie_count);
  std::size_t k = 0;
  while (costs[k] > limit || ties_to_skip-- > 0) ++k;
  return replicas[k];
}

/// Lowest-utilization policy: picks the replica with the lowest (queued and running requests + 1) / capacity.
/// O(replicas).
///
/// This is like Envoy's and nginx's "least request" over all replicas, but it also counts the load from other
/// callers.
class by_load final : public built_in<policy_kind::by_load> {
 public:
  pick_result pick(const candidates& replicas, const pick_args&, random_source& random) override {
    return {pick_min(replicas, costs_, random, [&](replica_index i) { return replicas.utilization(i); })};
  }

 private:
  std::vector<double> costs_;  // scratch space for `pick_min`
};

/// Lowest-latency policy: picks the replica with the lowest expected latency, which includes queueing but
/// ignores failures. `options::cost_floor` is added to each latency, so differences much smaller than that
/// floor count as ties. O(replicas).
class by_latency final : public built_in<policy_kind::by_latency> {
 public:
  pick_result pick(const candidates& replicas, const pick_args&, random_source& random) override {
    const double cost_floor = to_seconds(replicas.settings().cost_floor);
    return {pick_min(replicas, costs_, random,
                     [&](replica_index i) { return replicas.latency(i) + cost_floor; })};
  }

 private:
  std::vector<double> costs_;  // scratch space for `pick_min`
};

/// Highest-success-rate policy: picks the replica with the highest smoothed success rate for the called
/// method. Among replicas within `options::score_tolerance` of the best rate, it picks the least utilized
/// one. O(replicas).
class by_success_rate final : public built_in<policy_kind::by_success_rate> {
 public:
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override {
    failure_rates_.resize(replicas.size());
    double min_failure_rate = std::numeric_limits<double>::infinity();
    for (std::size_t k = 0; k < replicas.size(); ++k) {
      const replica_index i = replicas[k];
      if (replicas.needs_trial(i)) return {i};
      failure_rates_[k] = 1 - replicas.success_rate(i) + (replicas.is_deprioritized(i) ? 1 : 0);
      min_failure_rate = std::min(min_failure_rate, failure_rates_[k]);
    }
    tied_.reserve(replicas.size());
    tied_.clear();
    for (std::size_t k = 0; k < replicas.size(); ++k)
      if (failure_rates_[k] <= min_failure_rate + replicas.settings().score_tolerance)
        tied_.push_back(replicas[k]);
    return tie_breaker_.pick(replicas.subset(tied_), args, random);
  }

 private:
  by_load tie_breaker_;
  std::vector<double> failure_rates_;  // one per candidate
  std::vector<replica_index> tied_;
};

/// Least request, as in gRPC and Envoy: samples two replicas and picks the one with fewer calls in flight
/// from this node. It does not depend on load reports, which makes it a fair baseline for comparisons and a
/// fallback if reports are misleading. O(1).
///
/// Source: Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing" (2001).
class least_request final : public built_in<policy_kind::least_request> {
 public:
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args&, random_source& random) override {
    const std::uint32_t count = replicas.size();
    if (count == 1) return {replicas[0]};
    const std::uint32_t first = random.below(count);
    const std::uint32_t second = random.below(count - 1);
    const replica_index a = replicas[first];
    const replica_index b = replicas[second + (second >= first ? 1 : 0)];
    if (replicas.needs_trial(a)) return {a};
    if (replicas.needs_trial(b)) return {b};
    const bool first_is_deprioritized = replicas.is_deprioritized(a);
    if (first_is_deprioritized != replicas.is_deprioritized(b)) return {first_is_deprioritized ? b : a};
    return {replicas.local_in_flight(a) <= replicas.local_in_flight(b) ? a : b};
  }
};

/// Round robin: picks the candidates in turn, in the order of their indices. O(log replicas).
class round_robin final : public built_in<policy_kind::round_robin> {
 public:
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source&) override {
    replica_index& next = next_[args.version_group % next_.size()];
    const auto found = std::lower_bound(replicas.begin(), replicas.end(), next);
    const replica_index picked = found == replicas.end() ? replicas[0] : *found;
    next = picked + 1;
    return {picked};
  }
  std::unique_ptr<policy> clone_for_explain() const override { return std::make_unique<round_robin>(*this); }

 private:
  std::array<replica_index, 8> next_{};  // by `pick_args::version_group`; further groups share entries
};

/// Smooth weighted round robin, as in nginx, which interleaves picks evenly instead of in bursts. On each
/// pick, every candidate earns its weight as credit. The candidate with the most credit is picked, and the
/// sum of all weights is subtracted from its credit.
class smooth_wrr {
 public:
  /// Returns the next replica. `weight_for(replica)` must be positive. O(candidates).
  template <class WeightFunction>
  replica_index pick(const candidates& replicas, WeightFunction weight_for) {
    if (credit_.size() < replicas.all_replicas().size()) credit_.resize(replicas.all_replicas().size());
    double total = 0;
    replica_index best = replicas[0];
    for (const replica_index i : replicas) {
      const double earned = weight_for(i);
      credit_[i] += earned;
      total += earned;
      if (credit_[i] > credit_[best]) best = i;
    }
    credit_[best] -= total;
    return best;
  }

 private:
  std::vector<double> credit_;  // indexed by replica
};

/// Weighted round robin with the static weight that each node advertises for the service
/// (`replica_info::weight`). O(replicas).
class weighted final : public built_in<policy_kind::weighted> {
 public:
  bool uses_load_reports() const override { return false; }
  pick_result pick(const candidates& replicas, const pick_args&, random_source&) override {
    return {scheduler_.pick(replicas, [&](replica_index i) { return replicas.info(i).weight; })};
  }
  std::unique_ptr<policy> clone_for_explain() const override { return std::make_unique<weighted>(*this); }

 private:
  smooth_wrr scheduler_;
};

/// Weighted round robin with measured weights. A replica's weight is its capacity times its success rate,
/// divided by its service time relative to the median. O(replicas).
///
/// Unlike the weights of gRPC's weighted round robin (request rate / utilization, gRFC A58), these weights do
/// not depend on how much traffic a replica has received, so they cannot create a feedback loop.
class weighted_by_metrics final : public built_in<policy_kind::weighted_by_metrics> {
 public:
  pick_result pick(const candidates& replicas, const pick_args&, random_source&) override {
    const auto weight = [&](replica_index i) {
      return replicas.capacity(i) * replicas.success_rate(i) / replicas.relative_service_time(i);
    };
    return {scheduler_.pick(replicas, weight)};
  }
  std::unique_ptr<policy> clone_for_explain() const override {
    return std::make_unique<weighted_by_metrics>(*this);
  }

 private:
  smooth_wrr scheduler_;
};

}  // namespace

std::unique_ptr<policy> make_policy(policy_kind kind) {
  switch (kind) {
    case policy_kind::dynamic_score:
      return std::make_unique<dynamic_score>();
    case policy_kind::by_load:
      return std::make_unique<by_load>();
    case policy_kind::by_latency:
      return std::make_unique<by_latency>();
    case policy_kind::by_success_rate:
      return std::make_unique<by_success_rate>();
    case policy_kind::round_robin:
      return std::make_unique<round_robin>();
    case policy_kind::weighted:
      return std::make_unique<weighted>();
    case policy_kind::weighted_by_metrics:
      return std::make_unique<weighted_by_metrics>();
    case policy_kind::least_request:
      return std::make_unique<least_request>();
    case policy_kind::consistent_hash:
      return std::make_unique<consistent_hash>();
  }
  return nullptr;
}

}  // namespace troupe::balancing
