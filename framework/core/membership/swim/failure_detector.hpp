// SWIM's suspicion mechanism: raises and confirms suspicions, and declares a member dead when the suspicion
// of it expires.
//
// Several safeguards reduce false positives:
// - Except in very small clusters, a death normally requires two reporters. With only one, the detector first
//   notifies the suspect again and compares member lists with another member, for as long as the maximum
//   suspicion timeout.
// - A node whose probes mostly fail (isolation.hpp) does not act on its own suspicions alone.
// - If another suspect has proved to be alive, as when a partition heals, the suspect is notified once more.
//
// A suspicion is "verified" if a round of pings to all members (partition_check.hpp) found the member
// unresponsive. A verified suspicion needs no second reporter. Suspicions that expire within
// `options::death_batch_window` of each other are handled together.
//
// Sources: SWIM, section 4.2 (suspicion); Lifeguard, section IV-B (the timeout; see suspicion.hpp).
#pragma once

#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/isolation.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/open_suspicions.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/suspicion_rate_limiter.hpp"

namespace troupe::membership {

struct swim_context;

class failure_detector {
 public:
  explicit failure_detector(const options& settings)
      : rate_limiter_(settings.max_suspicions_per_reporter, settings.probe_interval) {}

  /// Contains one entry for each member in state `suspect`.
  open_suspicions& suspicions() { return suspicions_; }
  /// Returns true if the number of suspects calls for a partition check.
  bool has_many_suspects(const swim_context& context) const;

  /// Changes a member's state, and updates the member table and the suspicions to match. All state changes
  /// must use this function. The record may move, so use the returned reference instead of `subject`.
  member_record& set_state(member_record& subject, state new_state, const suspicion_report& report,
                           const swim_context& context);

  /// Raises or confirms a suspicion after a failed probe of `subject`. Does nothing if this node lost contact
  /// with most of its peers within the last maximum suspicion timeout, because its own network is then the
  /// likely cause.
  void suspect(member_record& subject, const isolation& isolation_state, const swim_context& context);
  /// Suspects the members that did not respond to a partition check, and marks the suspicions as verified.
  void mark_unresponsive(const std::vector<identity>& unresponsive, const swim_context& context);

  /// Returns whether the member that sent `report` was healthy enough for its report to shorten a suspicion
  /// timeout or to declare a member dead.
  static reporter_trust trust_of(const suspicion_report& report, const options& settings);
  /// Counts a new suspicion from `reporter`. Returns false if the reporter has exceeded its rate limit.
  bool admit_report(node_id reporter, time_point now) { return rate_limiter_.admit(reporter, now); }
  /// Records a further report, which may shorten the timeout. REQUIRES: `record` is in state `suspect`.
  void confirm(member_record& record, const suspicion_report& report, propagation_mode propagation,
               const swim_context& context);

  /// Retracts the suspicions that only this node reported. Called when this node can reach the cluster again
  /// after being cut off, because its own network was the likely cause of those suspicions.
  void retract_own_suspicions(const swim_context& context);

  /// Processes expired suspicions and returns the members that were declared dead.
  std::vector<node_id> tick(const isolation& isolation_state, const swim_context& context);
  time_point next_deadline(const options& settings) const {
    return suspicions_.batch_deadline(settings.death_batch_window);
  }

 private:
  enum class expiry_action : std::uint8_t { wait, recheck, declare_dead };

  member_record& raise_suspicion(member_record& subject, const swim_context& context);
  static bool needs_second_reporter(const swim_context& context);
  static bool can_declare_dead(const suspicion& suspicion_state, const isolation& isolation_state,
                               const swim_context& context);
  expiry_action decide_on_expiry(node_id node, std::size_t& recheck_count, const isolation& isolation_state,
                                 const swim_context& context);
  void recheck_suspect(const member_record& suspect, const swim_context& context);
  void declare_dead(member_record& subject, const swim_context& context);

  open_suspicions suspicions_;
  suspicion_rate_limiter rate_limiter_;
  time_point last_refutation_ = time_point::min();
};

}  // namespace troupe::membership
