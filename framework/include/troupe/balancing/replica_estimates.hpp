// What is expected of each replica for the methods of one group at one moment: who is there and what is known
// of it, read as the quantities that scores and policies compare. A view: it keeps nothing.
//
// The names of the quantities (R_i, K_i, L_i, C_i, p_i) are those of score.hpp, their formulas are in
// cost_model.hpp.
#pragma once

#include <cstdint>

#include <troupe/balancing/score.hpp>

namespace troupe::balancing {

class service_stats;
class method_stats;
class replica_table;
struct pick_baseline;

class replica_estimates {
 public:
  /// As of the last look at `method`. All must outlive it.
  replica_estimates(const options& settings, const replica_table& everyone, const service_stats& known,
                    const method_stats& method)
      : settings_(&settings), everyone_(&everyone), known_(&known), method_(&method) {}

  const options& settings() const { return *settings_; }
  /// All replicas, whether they may be picked or not.
  const replica_table& all_replicas() const { return *everyone_; }
  const pick_baseline& baseline() const;

  /// Its node, name, address, distance and weight.
  const replica_info& info(replica_index i) const;

  // --- Quantities ---

  std::uint32_t local_in_flight(replica_index i) const;
  /// R_i: requests there, ours (counted also for the other routers that choose as we do) and others'.
  double load(replica_index i) const;
  /// K_i: how many requests it can serve at once. Lower during slow start and after an overload rejection.
  double capacity(replica_index i) const;
  /// (R_i + 1) / K_i: requests there, with one more, per request it can serve at once.
  double utilization(replica_index i) const;
  /// L_i in seconds: what a request takes there, failures left out.
  double latency(replica_index i) const;
  /// C_i in seconds: what a request costs there, failures included. Unseen: at least the 75th percentile of
  /// all.
  double cost(replica_index i) const;
  /// What they are compared by.
  cost_scale costs() const;
  /// rho_i: its service time divided by the median of all replicas; 1 if unknown.
  double relative_service_time(replica_index i) const;
  /// p_i: its share of successes.
  double success_rate(replica_index i) const;
  /// Requests per worker with one more, >= 1.
  double depth(replica_index i) const;

  // --- Standing ---

  /// True if it has not responded since it was added.
  bool is_unmeasured(replica_index i) const;
  /// True if it has never responded and is executing one of our calls. A call that the replica has reported
  /// as suspended does not count.
  bool is_awaiting_first_response(replica_index i) const;
  /// Nothing, or nothing good, is known of it yet.
  bool is_deprioritized(replica_index i) const;
  /// True if its first call, or the call that ends an ejection, may be sent now. If the first call fails or
  /// is rejected, there is no second trial, and the replica is scored like the others.
  bool needs_trial(replica_index i) const;
  /// True if it is silent or ejected, or if its trial call is in flight.
  bool is_ejected(replica_index i) const;

  // --- Score ---

  score_inputs inputs(replica_index i) const;
  term_values terms(replica_index i) const;
  /// S; -1: it wants a trial, which comes before all scores.
  float computed_score(replica_index i) const;

 private:
  const options* settings_;
  const replica_table* everyone_;
  const service_stats* known_;
  const method_stats* method_;
};

}  // namespace troupe::balancing
