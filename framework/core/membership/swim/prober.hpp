// SWIM's probe cycle: pings one peer per protocol period, first directly and then indirectly.
//
// If the direct ping times out, the prober asks a few other members (the helpers) to ping the target, and
// also tries a TCP ping. If this node often loses packets, the prober retries the direct ping as well. A
// probe fails only at the end of the period, so a late ack still counts. The prober only reports the outcome;
// `swim` decides what follows from it.
//
// Sources: SWIM, section 3.1; Lifeguard, section IV-A (the period scales with the local health multiplier).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "base/deadline_set.hpp"
#include "membership/swim/member_array.hpp"
#include "membership/swim/message.hpp"
#include "membership/swim/open_suspicions.hpp"
#include "membership/swim/probe_history.hpp"

namespace troupe::membership {

struct swim_context;

struct probe_result {
  identity target;
  probe_outcome outcome = probe_outcome::failed;
  std::size_t helper_count = 0;
  std::size_t missed_nacks = 0;  // peers asked to ping the target that sent neither an ack nor a nack
};

class prober {
 public:
  explicit prober(time_point first_probe) { alarms_.set(alarm::next_probe, first_probe); }

  /// Handles the timeouts of the current probe. Returns its result if the probe has ended.
  std::optional<probe_result> tick(const swim_context& context);
  /// Starts the next probe if it is due. The target is the suspect chosen by `consider_witnessing`, if any,
  /// or else the next member in the probe order that a partition check has not found unresponsive.
  void start_next_probe(const open_suspicions& suspicions, const swim_context& context);
  /// Randomly decides whether this node probes `suspect` next. The probability is chosen so that about
  /// `options::suspicion_witnesses` members of the cluster probe it, which confirms or clears the suspicion
  /// quickly.
  void consider_witnessing(node_id suspect, const swim_context& context);

  /// If `ack` belongs to the current probe, ends the probe and returns its result. If the target itself
  /// acknowledged the probe's first ping, the round-trip time is also measured.
  std::optional<probe_result> receive_ack(const packet& ack, const swim_context& context);
  /// Records that a peer that was asked to ping the target is itself reachable, but got no ack from the
  /// target.
  void receive_nack(const packet& nack);
  /// Handles `peer`'s response to a TCP ping. If `peer` is the target of the current probe, ends the probe
  /// and returns its result.
  std::optional<probe_result> on_tcp_ping_ack(const identity& peer, const swim_context& context);

  /// Discards the current probe without a result.
  void cancel();
  /// Discards the current probe if its target is `target`.
  void cancel(node_id target);
  /// Brings the next probe forward so that it starts no later than `deadline`.
  void start_next_by(time_point deadline) { alarms_.set_no_later_than(alarm::next_probe, deadline); }

  time_point next_deadline() const { return alarms_.next(); }
  /// Returns the earliest pending deadline, not counting ping retries. The caller uses it to detect that the
  /// process was paused: the deadline is then long past.
  time_point earliest_scheduled() const;

 private:
  struct probe {
    identity target;
    endpoint address;
    std::uint64_t sequence = 0;
    time_point started;
    std::vector<std::uint64_t> retry_sequences;  // the sequence numbers of retried pings
    std::vector<node_id> pending_helpers;        // asked to ping the target; no ack or nack yet
    std::size_t helper_count = 0;
  };
  enum class alarm : std::uint8_t {
    next_probe,
    ack_timeout,
    retry,  // resends the ping; only set if this node often loses packets
    expire,
    count
  };

  const member_record* next_target(const open_suspicions& suspicions, const swim_context& context);
  void send_ping(std::uint64_t sequence, const swim_context& context) const;
  void retry_ping(const swim_context& context);
  void start_indirect_probes(const swim_context& context);
  probe_result finish(probe_outcome outcome);

  std::optional<probe> probe_;
  node_id suspect_to_witness_;  // a suspect to probe next, ahead of the normal probe order
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
