// Checks the invariants of the membership protocol by comparing each node's view (its member list) with the
// true state of the cluster. An entry in a view is what one node, the observer, knows about another, the
// subject.
//
// The checker rebuilds every view from the node's events alone, at 24 bytes per entry. It therefore detects
// both a change without an event and an event without a change. Two running totals track the number of wrong
// entries, so each event costs O(1) and convergence can be tested at any time.
//
// Violations are reported by number:
//   1. Only a node itself increases its incarnation, and an incarnation never decreases.
//   2. A node that is dead or has left is never resurrected by stale information.
//   3. Equal incarnations have equal attributes, and a registration's version never decreases.
//   4. No running node is declared dead unless there was a fault.
//   5. All views converge within a bounded time after the last fault.
//   6. All nodes detect a crash within a bounded time.
//   7. No packet exceeds the size limit.
//   8. An isolated node does not declare other nodes dead on its own.
//   9. Every change of a view produces exactly one event.
//  10. A replayed packet has no effect.
//  11. The same random seed gives the same run. Only the tests check this.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "membership/swim/swim.hpp"

namespace troupe::simulator {

inline constexpr std::size_t invariant_count = 11;

struct violation {
  int invariant = 0;  // the invariant's number (1 to 11) in the list at the top of this file
  std::string text;   // for example, "node-3 has lowered its own incarnation"
  time_point at{};
};

/// Describes recent injected faults, which can excuse a node for having a wrong member list.
struct fault_context {
  time_point disturbed_until{};  // end of the last network fault or pause; `never` if one is ongoing
  bool ever_disturbed = false;
  duration grace_period{0};      // how long a fault's effects may persist after the fault ends
  bool is_rate_limited = false;  // whether the node recently ignored suspicions as too frequent
};

/// Tracks how long a change to one node takes to reach the other nodes.
struct propagation {
  enum class kind : std::uint8_t { gone, present, registration } type = kind::gone;
  std::uint32_t subject = 0;
  time_point started_at{};
  /// When the change had reached the first of the other nodes, 99.9% of them, and all of them.
  time_point first_known = never, most_known = never, all_known = never;
};

class invariant_checker {
 public:
  /// Checks the member lists of only the first `max_tracked_views` nodes, because memory use is quadratic.
  explicit invariant_checker(std::size_t max_tracked_views);

  // --- Ground truth ------------------------------------------------------------------------------------

  void on_start(std::uint32_t node, const membership::member_record& self, time_point now);
  enum class stop_reason : std::uint8_t { crashed, left };
  /// Records that the node has stopped, and discards its member list. Other nodes' entries that still show it
  /// as live now count as stale.
  void on_stop(std::uint32_t node, stop_reason reason, time_point now);
  /// Records the node's true current state: its SWIM incarnation number, its attributes such as name and
  /// address, and the services that it advertises.
  void on_self_update(std::uint32_t node, const membership::member_record& self, time_point now);
  /// Marks the node as directly affected by a fault, so that declaring it dead is not a false positive.
  void mark_anomalous(std::uint32_t node);
  /// Records when the node was cut off from all other nodes. Pass `never` if it is not cut off.
  void set_isolated_since(std::uint32_t node, time_point since);

  // --- Views -------------------------------------------------------------------------------------------

  enum class arrival : std::uint8_t { first, replay };
  void observe(std::uint32_t observer, const membership::event& event, arrival arrival_kind,
               const fault_context& faults, time_point now);
  /// Checks that the member list of the node `observer` matches the list rebuilt from the membership events
  /// that the node has emitted. A mismatch violates invariant 9. Takes O(members) time.
  void verify_view(std::uint32_t observer, const membership::swim& protocol, time_point now);
  void report_violation(int invariant, std::string text, time_point now);
  /// Reports a violation of invariant 6 if any member list still shows the crashed `node` as live.
  void expect_crash_detected(std::uint32_t node, duration elapsed, time_point now);
  /// Checks that the member lists have converged. Reports a violation (of invariant 5) if any node's member
  /// list still differs from the true state of the cluster.
  void expect_convergence(duration elapsed, time_point now);

  // --- Results -----------------------------------------------------------------------------------------

  const std::optional<violation>& first_violation() const { return first_violation_; }
  /// Returns the number of wrong or missing entries in all nodes' member lists, which is 0 after convergence.
  std::uint64_t disagreements() const;
  std::uint64_t stale_count(std::uint32_t subject) const { return truth_[subject].stale_count; }
  std::uint32_t running_count() const { return running_count_; }
  std::string describe_disagreement() const;  // describes one wrong entry, for error messages
  const std::vector<propagation>& propagations() const { return propagations_; }
  bool is_anomalous(std::uint32_t node) const { return truth_[node].anomalous; }
  /// Returns true if the node is running and no injected fault has directly affected it.
  bool is_healthy(std::uint32_t node) const { return truth_[node].running && !truth_[node].anomalous; }
  std::optional<std::uint32_t> node_of(node_id id) const;
  /// Returns the state that the node `observer` has recorded for the node `subject`, or nullopt if `subject`
  /// is not in its member list.
  std::optional<membership::state> observed_state(std::uint32_t observer, std::uint32_t subject) const;

  struct counters {
    std::array<std::uint64_t, 16> events{};  // indexed by `event_kind`
    std::uint64_t false_positives = 0;       // times that a healthy node was declared dead
    std::uint64_t false_positives_at_healthy = 0;
    std::uint64_t false_deaths = 0;      // times that any running node was declared dead
    std::uint64_t false_suspicions = 0;  // times that a faulty node suspected a healthy one
    std::uint64_t own_suspicions = 0;    // suspicions that a node raised itself, not via gossip
  };
  const counters& stats() const { return stats_; }
  /// Return the maximum and the mean number of death batches per healthy node. A batch is all the death
  /// events that a node emits within 100 ms, so fewer batches mean that simultaneous crashes are reported
  /// together.
  std::uint32_t max_death_batches() const;
  double mean_death_batches() const;

 private:
  struct incarnation_record {
    std::uint64_t incarnation = 0;
    // Hash of the node's lifecycle phase (mode), name and address.
    std::uint64_t attributes = 0;
  };
  struct instance_record {
    troupe::epoch epoch;
    std::vector<incarnation_record> incarnations;  // sorted by incarnation
    // The version and content hash of each list of services that this process has advertised.
    std::vector<std::pair<std::uint64_t, std::uint64_t>> registrations;
    bool left = false;
  };
  struct node_truth {
    std::string name;
    bool exists = false, running = false, anomalous = false;
    time_point isolated_since = never;
    std::vector<instance_record> instances;
    std::uint32_t correct_count = 0;  // nodes whose entry for this node is correct
    std::uint32_t stale_count = 0;    // nodes that consider this node live although it has stopped
    // Index into `propagations_` of this node's latest change, or `none` if it has reached all nodes.
    std::uint32_t active_propagation = none;
  };
  struct view_entry {  // what one node (the observer) knows about another (the subject)
    std::uint32_t instance = none;
    std::uint32_t incarnation = 0;
    std::uint32_t registration_version = 0;
    std::uint32_t suspected_at = 0;  // simulation time in milliseconds
    membership::state state = membership::state::left;
    membership::mode mode = membership::mode::joining;
    bool is_known = false;  // true if the node that this entry describes is in the member list
    bool is_correct = false, is_stale = false;
    // True if the node withdrew its suspicion of this member at this `incarnation`.
    bool was_retracted = false;
  };
  struct view {
    static constexpr std::uint32_t page_size = 64;
    std::vector<std::unique_ptr<std::array<view_entry, page_size>>> pages;
    std::uint32_t correct_count = 0, stale_count = 0, known_count = 0, live_count = 0;
    time_point batch_start{};
    std::uint32_t batch_count = 0;

    view_entry& at(std::uint32_t subject);
    const view_entry* find(std::uint32_t subject) const;
  };
  static constexpr std::uint32_t none = ~0u;
  static constexpr duration batch_window = 100ms;

  bool is_tracked(std::uint32_t node) const { return node < max_tracked_views_; }
  bool matches_truth(const node_truth& subject, const view_entry& entry) const;
  void update_counts(std::uint32_t observer, std::uint32_t subject, view_entry& entry, time_point now);
  void drop_view(std::uint32_t node);
  void update_all_counts(std::uint32_t subject, time_point now);
  void start_propagation(propagation::kind type, std::uint32_t subject, time_point now);
  void update_propagation(std::uint32_t subject, time_point now);
  const instance_record* check_against_truth(std::uint32_t observer, std::uint32_t subject,
                                             const membership::event& event, time_point now);
  static bool is_retraction(const view_entry& entry, const membership::event& event);
  void check_transition(std::uint32_t observer, std::uint32_t subject, const view_entry& entry,
                        std::uint32_t instance, const membership::event& event, arrival arrival_kind,
                        const fault_context& faults, time_point now);
  void check_death(std::uint32_t observer, std::uint32_t subject, const view_entry& entry,
                   const membership::event& event, const fault_context& faults, time_point now);
  void count_suspicion(std::uint32_t observer, std::uint32_t subject, const membership::event& event);

  std::uint32_t max_tracked_views_;
  std::vector<node_truth> truth_;
  std::vector<view> views_;
  std::unordered_map<node_id, std::uint32_t> index_;
  std::uint32_t running_count_ = 0;
  std::uint32_t observer_count_ = 0;      // running nodes whose member lists are checked
  std::vector<std::uint32_t> observers_;  // indices of the running nodes whose member lists are checked
  /// Totals over the member lists of `observers_`: the entries that are correct, and the entries that show a
  /// stopped node as live.
  std::uint64_t correct_count_ = 0, stale_count_ = 0;
  std::vector<propagation> propagations_;
  counters stats_;
  std::optional<violation> first_violation_;
};

}  // namespace troupe::simulator
