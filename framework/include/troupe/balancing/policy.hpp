// The load balancing policy interface. A policy chooses one replica from a list of candidates, and all
// policies read the same statistics.
//
// The router decides which replicas are eligible (reachable, not ejected, not yet tried) before it calls the
// policy. To write a custom policy, derive from `policy` and pass a factory to `node::set_policy`. See
// framework/docs/guides/load-balancing.md.
//
// The built-in policies that compare statistics share these rules:
// - A replica that needs a trial call (its first call, or the one that ends an ejection) gets it as soon as
//   the policy considers that replica, because it might never win a comparison.
// - A suspected replica ranks last.
// - Except in `dynamic_score`, a replica also ranks last while its very first call is in flight.
//
// The round-robin, weighted and hashing policies give a new replica its full share immediately.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/options/routing.hpp>
#include <troupe/random.hpp>

namespace troupe::balancing {

/// Identifies a replica within one service on one router. An index is stable while its replica exists, and
/// may be reused after the replica is removed.
using replica_index = std::uint32_t;

/// How far a replica is from this node. It determines the locality penalty (`zone`) in the replica's
/// load-balancing score.
enum class distance : std::uint8_t { this_node, same_zone, same_region, remote };

/// The attributes of a replica that rarely change.
struct replica_info {
  node_id node;
  std::string name;
  std::string address;
  balancing::distance distance = balancing::distance::same_zone;
  std::uint32_t weight = 100;  // static weight, as used by the `weighted` policy; at least 1
  std::string version{};       // the node's version label; may be empty
};

class service_stats;
class method_stats;
class replica_table;
struct cost_scale;
struct forecast;
struct options;
struct score_inputs;
struct pick_baseline;

/// A read-only view of the load balancer's estimates for each replica: load, capacity, latency and success
/// rate. The estimates apply to one method at one point in time. The view owns no data and is not
/// thread-safe.
class replica_estimates {
 public:
  /// Returns the replica's node, name, address, distance and weight.
  const replica_info& info(replica_index i) const;

  // --- Estimates ---

  /// Returns the number of calls in flight from this node to the replica.
  std::uint32_t local_in_flight(replica_index i) const;
  /// Returns the estimated number of requests from all callers that are in flight at the replica, other than
  /// long polls. A request with a cost counts as that many. Each of this router's calls counts as more than
  /// one, because other routers tend to pick the same replica at the same time.
  double load(replica_index i) const;
  /// Returns the number of handlers that the replica can execute in parallel. The result is reduced
  /// after the replica has rejected a request because of overload.
  double capacity(replica_index i) const;
  /// Returns (load + 1) / capacity, the replica's utilization if it gets one more request.
  double utilization(replica_index i) const;
  /// Returns the expected latency, in seconds, of a request that does not fail.
  double latency(replica_index i) const;
  /// Returns the expected time in seconds until a call succeeds, including the time lost to failures. For a
  /// replica that has not responded yet, the result is at least the 75th percentile of all replicas.
  double cost(replica_index i) const;
  /// Returns the replica's service time divided by the median of all replicas, or 1 if it is unknown.
  double relative_service_time(replica_index i) const;
  /// Returns the replica's smoothed success rate, in [0, 1].
  double success_rate(replica_index i) const;

  // --- Health ---

  /// Returns true if the replica has not responded since it was added.
  bool is_unmeasured(replica_index i) const;
  /// Returns true if the replica has never responded to a call, and has sent no load report since a call from
  /// this node started. Long polls do not count.
  bool is_awaiting_first_response(replica_index i) const;
  /// Returns true if the replica should rank last, because its node is suspected of having failed, or because
  /// the replica has never responded and is still executing a call from this node.
  bool is_deprioritized(replica_index i) const;
  /// Returns true if the replica is due for a trial call, which it gets regardless of its score. That is the
  /// case if it has never been called, or if its ejection time is over. A new replica gets only one trial
  /// call, even if that call fails.
  bool needs_trial(replica_index i) const;
  /// Returns true if the replica is ejected or unresponsive. An ejected replica stays so while the single
  /// test call that decides whether it returns is in flight.
  bool is_ejected(replica_index i) const;

  // --- For the load balancer and the built-in policies. A custom policy needs none of these. ---

  /// Creates a view of the statistics as they were when `method` was last refreshed. All arguments must
  /// outlive the view.
  replica_estimates(const options& settings, const replica_table& table, const service_stats& stats,
                    const method_stats& method)
      : settings_(&settings), table_(&table), stats_(&stats), method_(&method) {}

  const options& settings() const { return *settings_; }
  /// Returns all replicas of the service, including those that cannot be picked.
  const replica_table& all_replicas() const { return *table_; }
  /// Returns the service-wide medians and means against which each replica is compared.
  const pick_baseline& baseline() const;

  /// Returns the scale that converts a replica's `cost()` into a multiple of the median cost of all replicas.
  cost_scale costs() const;
  /// Computes the replica's load, times and cost together.
  forecast forecast_of(replica_index i) const;
  void update_load(replica_index i, forecast& expected) const;
  /// Returns the values from which the replica's score terms are computed.
  score_inputs inputs(replica_index i, const forecast& expected) const;
  /// Computes `candidates::score` without using the cache.
  float computed_score(replica_index i, const forecast& expected) const;

 private:
  const options* settings_;
  const replica_table* table_;
  const service_stats* stats_;
  const method_stats* method_;
};

class score_cache;

/// The choice that a policy returns.
struct pick_result {
  replica_index replica = 0;  // must be one of the candidates
  float runner_up_score = 0;  // best score of the other candidates; 0 if scores were not compared
};

/// The replicas that a load balancing policy may choose from, as indices in ascending order. The list that a
/// policy receives is never empty, and is valid only during that pick. The inherited `replica_estimates`
/// functions give each replica's load and latency.
///
/// Unreachable replicas are never candidates. Replicas that are ejected, draining or already tried by the
/// call are candidates only if no better replica remains.
class candidates : public replica_estimates {
 public:
  /// The first constructor lists all eligible replicas in `cache`, the second only those in `narrowed`.
  /// `pick_lowest` uses `scratch` as temporary storage. `cache`, `narrowed` and `scratch` must outlive this
  /// object.
  candidates(const replica_estimates& estimates, const score_cache& cache, std::vector<float>& scratch);
  candidates(const replica_estimates& estimates, const score_cache& cache,
             std::span<const replica_index> narrowed, std::vector<float>& scratch)
      : replica_estimates(estimates),
        indices_(narrowed),
        cache_(&cache),
        scratch_(&scratch),
        is_full_list_(false) {}

  /// Returns a view that contains only the candidates in `replicas`. REQUIRES: `replicas` is not empty and
  /// outlives the view. It must be in ascending order if `contains` will be called on the view.
  candidates subset(std::span<const replica_index> replicas) const {
    return {*this, *cache_, replicas, *scratch_};
  }

  std::uint32_t size() const { return static_cast<std::uint32_t>(indices_.size()); }
  bool empty() const { return indices_.empty(); }
  replica_index operator[](std::size_t n) const { return indices_[n]; }
  std::span<const replica_index>::iterator begin() const { return indices_.begin(); }
  std::span<const replica_index>::iterator end() const { return indices_.end(); }
  /// Returns true if replica `i` is a candidate. O(1), or O(log size) for a retry or a `subset`.
  bool contains(replica_index i) const;

  // --- Scores ---

  /// Returns the score of replica `i`, which may come from a cache. Lower is better. Returns -1, which beats
  /// every score, if the replica `needs_trial`.
  float score(replica_index i) const;
  /// Returns the seconds behind the `slow` term of `score(i)`.
  double slowness(replica_index i) const;
  /// Picks uniformly among the candidates whose score is within `options::score_tolerance` of the lowest, and
  /// also reports the runner-up's score. O(size).
  pick_result pick_lowest(random_source& random) const;

  // --- Affinity keys ---

  /// Returns the replica for an affinity key, by consistent hashing with bounded loads. This is the first
  /// candidate in the key's preference order whose load, including the new request, is at most `bound`.
  /// Returns `nullopt` if no candidate qualifies. O(size).
  std::optional<replica_index> owner(std::uint64_t key, double bound) const;
  /// Returns the load above which a replica's affinity keys are sent to another replica, for policies that
  /// treat affinity only as a preference. The value is `options::hash_balance_factor` * (mean load + 1).
  double soft_load_bound() const;
  /// Returns the replica load above which calls with an affinity key spill over to another replica. It is for
  /// policies that route by key alone, and is the larger of `soft_load_bound` and m + 4 sqrt(m), where m is
  /// the mean load + 1. The bound is high so that random variation in the load does not move a key away from
  /// the replica that has cached its data.
  double hard_load_bound() const;

 private:
  /// Returns the scores in the order of `indices_`.
  std::span<const float> scores() const;

  std::span<const replica_index> indices_;
  const score_cache* cache_;
  std::vector<float>* scratch_;
  bool is_full_list_;  // true if `indices_` is the cache's list of all eligible replicas
};

/// How well a replica's version suits a call during a canary release, from best to worst.
enum class version_fit : std::uint8_t {
  chosen,        // in the group of replicas that the call is assigned to
  stable,        // in the group of the replicas that are not canaries
  other_canary,  // in the group of another canary version
  standby,       // in a group that gets 0% of the calls
};

/// Describes the call for which a replica is being picked.
struct pick_args {
  std::uint32_t group = 0;           // selects the per-method statistics to use (`replica_set::group_of`)
  std::optional<std::uint64_t> key;  // the call's affinity key, if it has one
  node_id pinned_node;               // if nonzero, only this node may be picked
  std::span<const replica_index> tried{};   // replicas that this call has already tried
  std::span<const replica_index> subset{};  // if not empty, only these may be picked; in ascending order
  /// Whether a replica in `tried` may be picked again as a last resort.
  enum class reuse_policy : bool { no, last_resort } reuse_tried = reuse_policy::last_resort;
  /// The fit of each replica, by index. Empty unless the service has a canary. The candidates that a policy
  /// receives have already been filtered by it.
  std::span<const version_fit> version_fits{};
  /// The number of the group of replicas that the call is assigned to, or 0 if the service has no canary. A
  /// policy that rotates through the candidates should keep a separate position for each group.
  std::uint32_t version_group = 0;
  bool is_long_poll = false;  // if true, the call does not count as load
  float work = 1;             // the number of typical requests that the call counts as; see `call::cost`
};

/// Each event loop of a node has its own policy object, and calls it only on that loop. A policy therefore
/// needs no lock for its own members, and must not block.
class policy {
 public:
  virtual ~policy() = default;
  /// Returns the name that `troupe explain` shows.
  virtual std::string_view name() const = 0;

  /// Returns one of `replicas`, which is never empty. Must not allocate once the number of replicas is
  /// stable.
  virtual pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) = 0;
  /// Returns a copy of this policy if `pick` changes its state (as in round robin), and null otherwise.
  /// `troupe explain` runs the copy to predict the next pick without affecting real calls.
  virtual std::unique_ptr<policy> clone_for_explain() const { return nullptr; }
  /// Returns false if `pick` ignores the load and latency that replicas report. The router then sends no load
  /// probes.
  virtual bool uses_load_reports() const { return true; }
};

using policy_factory = std::function<std::unique_ptr<policy>()>;

/// Creates a built-in policy. An instance must be used for only one service.
std::unique_ptr<policy> make_policy(policy_kind kind);

}  // namespace troupe::balancing
