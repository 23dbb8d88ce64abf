// The timer after which a suspected member is declared dead. It implements "local health aware suspicion"
// from the Lifeguard paper (section IV-B).
//
// The member that reports a suspicion may itself be unhealthy, so the timeout is initially long. Each
// independent confirmation shortens it logarithmically, so the first confirmations count most. Unlike in the
// paper, a confirmation does not count if its sender is too unhealthy, meaning that its local health score is
// above `options::max_reporter_health_multiplier`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/options.hpp"

namespace troupe::membership {

struct suspicion_bounds {
  duration min_timeout{0};  // the timeout once enough members have confirmed the suspicion
  duration max_timeout{0};  // the timeout if no other member confirms the suspicion
  int confirmations = 0;    // how many confirmations reduce the timeout to `min_timeout`
};

/// Returns the suspicion timeouts for a cluster of `live_count` members, including the suspect and this node.
/// If the cluster has too few members to confirm a suspicion, `min_timeout` applies from the start.
suspicion_bounds suspicion_bounds_for(const options& settings, std::size_t live_count);

/// Whether a member's report of a suspect may shorten the suspicion timeout. A report is `trusted` if the
/// reporting member was itself healthy enough at the time.
enum class reporter_trust : std::uint8_t { trusted, untrusted };

class suspicion {
 public:
  suspicion(node_id reporter, reporter_trust trust, suspicion_bounds bounds, time_point now);

  /// Records that `reporter` also suspects the member. Returns true if the report is a new confirmation that
  /// shortens the timeout, and should therefore be rebroadcast.
  bool confirm(node_id reporter, reporter_trust trust, time_point now);

  /// Returns the time at which the suspicion expires, after which the suspected member may be declared dead.
  time_point deadline() const;
  time_point started() const { return started_; }
  /// Returns true if at least two healthy members have reported the suspect.
  bool is_confirmed() const { return trusted_count_ > 1; }
  /// Returns true if only one member, healthy or not, has reported the suspect.
  bool has_single_reporter() const { return reports_.size() == 1; }
  bool is_reported_only_by(node_id reporter) const {
    return has_single_reporter() && reports_[0].reporter == reporter;
  }
  /// Returns true if the suspect did not respond when this node pinged all members (partition_check.hpp).
  /// Such a suspicion needs no confirmations and expires after `min_timeout`.
  bool is_verified() const { return verified_; }
  void set_verified(bool value) { verified_ = value; }
  /// Returns the last time that a member other than `except` reported this suspicion, or `time_point::min()`
  /// if none has. Reports from unhealthy members count too.
  time_point last_report_time(node_id except) const;

  /// Postpones the suspicion's expiry by `delay`, for example because this process was paused.
  void postpone(duration delay) { started_ += delay; }
  /// Counts one attempt to gather more evidence after the suspicion expired.
  void record_recheck() { ++recheck_count_; }
  int recheck_count() const { return recheck_count_; }
  /// Restarts the timer and keeps the reporters.
  void restart(time_point now) { started_ = now; }

  /// The nodes that relayed the suspect's death before it had had time to refute.
  std::set<node_id> early_death_senders;

 private:
  struct report {
    node_id reporter;
    time_point time;
  };
  /// One entry for each member that has reported the suspect. Holds at most `bounds_.confirmations` + 3
  /// entries.
  std::vector<report> reports_;
  int trusted_count_;  // how many of `reports_` came from healthy members
  suspicion_bounds bounds_;
  time_point started_;
  int recheck_count_ = 0;
  bool verified_ = false;
};

}  // namespace troupe::membership
