// The life of every call that this node makes, from `begin` to its one `finish`: which attempt, when to try
// elsewhere, when to give up.
//
// A call is parked (no replica can take it yet), in flight (one attempt, or two when the first has stalled),
// or waiting for a backoff: a slot of call_slab in one of the phases of call_state. All its timers are one
// entry of timer_wheel: `wake`, or the deadline if that is earlier. Whatever happens, it ends exactly once,
// at its deadline at the latest.
//
// Nodes and connections belong to peer_manager. Their events are reported here by node. These are rare, so
// they scan every slot: a list per node would add a cost to every attempt.
//
// This class holds the state transitions. The decisions are free functions in hedging.hpp, owner_routing.hpp
// and router/retry. Retries are not a separate class: they have no state of their own, and can lead to every
// other transition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/router/core/call.hpp>
#include <troupe/router/core/options.hpp>
#include <troupe/router/core/recent_calls.hpp>

#include "balancing/replica_set.hpp"
#include "router/core/call_slab.hpp"
#include "router/core/call_state.hpp"
#include "router/core/error_messages.hpp"
#include "router/core/peer_manager.hpp"
#include "router/core/service_table.hpp"
#include "router/core/timer_wheel.hpp"

namespace troupe::router {

class call_manager {
 public:
  /// `settings`, `services`, `peers` and `random` must outlive it.
  call_manager(const options& settings, service_table& services, peer_manager& peers, random_source& random,
               time_point now);
  call_manager(const call_manager&) = delete;
  call_manager& operator=(const call_manager&) = delete;

  // --- Calls: as in router_core.hpp ---------------------------------------------------------------------

  call_id begin(const call_spec& spec, time_point now, actions& out);
  void cancel(call_id id, time_point now, actions& out);
  void answered(attempt_id attempt, const attempt_response& said, time_point now, actions& out);
  void unsent(attempt_id attempt, std::string_view why, time_point now, actions& out);
  void load_told(node_id by, service_ref service, const rpc::load_report& load, time_point now);

  // --- What became of a node -----------------------------------------------------------------------

  /// Whether a call that is parked is for this node alone.
  bool is_awaited(node_id node) const;
  /// The node may take calls: whoever is parked begins anew, where any of these is for a service of its.
  void restart_parked(node_id id, time_point now, actions& out);
  /// The node is silent or gone: safe calls whose only attempts are there get a backup elsewhere at once.
  void back_up_attempts_on(node_id node, time_point now, actions& out);
  /// The link to the node broke, and with it all attempts there are lost.
  void lose_attempts_on(node_id node, std::string_view why, time_point now, actions& out);
  std::vector<attempt_id> attempts_on(node_id node) const;
  bool is_in_flight(attempt_id attempt, node_id node) const;
  void lose_attempt(attempt_id attempt, node_id node, std::string_view why, time_point now, actions& out);

  // --- Time ----------------------------------------------------------------------------------------

  void tick(time_point now, actions& out);
  time_point next_deadline() const { return wheel_.next_deadline(); }

  // --- Seeing --------------------------------------------------------------------------------------

  std::span<const attempt_record> history(call_id id) const;
  std::uint32_t under_way() const { return slab_.live(); }
  const recent_calls& recent() const { return recent_; }
  void open(tap wanted, time_point now) { recent_.open_tap(std::move(wanted), now); }

  struct counters {
    std::uint64_t calls = 0, attempts = 0, failovers = 0, stall_hedges = 0, hedges = 0, throttled = 0,
                  failed = 0, budget_exhausted = 0, probes = 0, probe_responses = 0, redirects = 0,
                  misrouted_responses = 0;
  };
  const counters& counted() const { return counted_; }

 private:
  /// Who pays for a repeat: nobody, as nothing happened anywhere; nobody, if it is the call's first; or else
  /// the service's budget.
  enum class payment : std::uint8_t { free, first_free, budget };
  enum class launched : bool { no, yes };

  // Beginning, also anew
  /// An attempt at any replica that may take it; where there is none, the call is parked.
  void start(call_state& call, time_point now, actions& out);
  /// Whether the replica that its key prefers gets its link within a moment. Reaches out for it.
  bool waits_for_affinity_peer(const call_state& call, time_point now, actions& out);
  /// An attempt at a replica that this call has not tried.
  launched try_fresh(call_state& call, time_point now, actions& out);
  void launch(call_state& call, const balancing::picked_replica& picked, time_point now, actions& out);
  /// Waits for somebody who can take it, if anybody may come; else the call ends.
  void park(call_state& call, time_point now, actions& out);

  // Virtual actors
  /// An attempt at its key's owner, or at a replica that knows who that is.
  void seek_owner(call_state& call, time_point now, actions& out);

  // Probes
  /// Sends the probes that the service's picks have earned.
  void send_probes(service_ref service, time_point now, actions& out);

  // Timers
  /// Keeps the services' counts of parked calls.
  void set_phase(call_state& call, phase to);
  void leave_parking(call_state& call);
  /// The call is looked at again at its `wake`, or at its deadline if that is earlier.
  void arm(call_state& call);
  /// What its phase says is to be done at that time.
  void wake(call_state& call, time_point now, actions& out);

  // Ending
  /// Ends it for its deadline, and says as much of the attempts under way.
  void expire(call_state& call, time_point now, actions& out);
  /// Ends it, withdraws the attempts under way, and frees its slot.
  void finish_call(call_state& call, attempt_id winner, error failure, time_point now, actions& out);

  // Second attempts beside the first
  /// Attempts have taken several times as long as is usual: they are backed up, unless that is their work.
  void look_at_stalled(call_state& call, time_point now, actions& out);
  /// A further attempt for a call whose attempts have stalled or were lost, if there is somebody to make it
  /// at and it can be paid for; else it is tried again in a while.
  void back_up(call_state& call, time_point now, actions& out);
  /// A second attempt for a call that is slower than usual.
  void hedge(call_state& call, time_point now, actions& out);

  // Attempts in place of one that failed (call_manager_retries.cpp)
  /// The attempt has ended without an answer: whether there may be another one, and at whose cost.
  void failed(call_state& call, std::size_t attempt, time_point now, actions& out);
  /// Makes that one, at once or after a wait; or ends the call.
  void repeat(call_state& call, const attempt_record& last, payment by, time_point now, actions& out);
  /// The attempt was refused as UNIMPLEMENTED: another replica is asked, where one may have the method.
  void seek_method(call_state& call, std::size_t attempt, time_point now, actions& out);
  /// The attempt was not executed, and `owner` is said to have the key; nobody: that is not known there.
  void follow_owner(call_state& call, std::size_t attempt, node_id owner, time_point now, actions& out);
  /// False where the repeat may not be made; then the call has ended.
  bool pay_for_repeat(call_state& call, const attempt_record& last, payment by, time_point now, actions& out);
  void wait_to_repeat(call_state& call, const attempt_record& last, payment by, time_point now);

  service_state& service_of(const call_state& call) { return services_[call.spec.service]; }
  failure_view view_of(const call_state& call, time_point now) const {
    return {call, services_, peers_.nodes(), now};
  }

  const options& settings_;
  service_table& services_;
  peer_manager& peers_;
  random_source& random_;
  call_slab slab_;
  timer_wheel wheel_;              // by slot
  std::size_t waiting_bytes_ = 0;  // of calls for which every connection was full
  std::vector<std::uint32_t> due_;
  counters counted_;
  recent_calls recent_;
};

}  // namespace troupe::router
