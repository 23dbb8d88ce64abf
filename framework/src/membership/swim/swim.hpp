// The membership state machine: SWIM with Lifeguard, plus registrations. Sans-IO.
//
// Packets and sync messages come in with a sender and a time; packets to send, streams to open and events
// leave through `actions`. It reads no clock, opens no socket, and for one seed and one input it does
// one thing: the simulator and a node run this very code.
//
// The class wires its parts and has no subject of its own. Each part is a type with its own file, fields,
// deadlines and tests:
//
//   who is there          member_table (roster, tombstones), departed, seeds
//   who is still there    prober, relays, verdicts (open_suspicions)
//   is it me?             reach, isolation (partition_check), local_health, loss_prober, local_status
//   what others say       learner (order), gossiper (dissemination), sync_schedule, push_pull_sessions (sync)
//   what the owner hears  event_batch
//   the end               farewell
//
// A part is handed a `step` (swim_context.hpp) with each call: all that it sees of the others. What it finds
// out it returns; what follows from it for another part is decided here. swim.cpp has what the owner does and
// what time does, swim_receive.cpp what comes in.
//
// Sources: Das, Gupta, Motivala, "SWIM" (DSN 2002); Dadgar, Phillips, Currey, "Lifeguard" (DSN 2018).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>
#include <troupe/membership/swim/member.hpp>
#include <troupe/membership/swim/message.hpp>
#include <troupe/membership/swim/options.hpp>

#include "membership/swim/actions.hpp"
#include "membership/swim/event_batch.hpp"
#include "membership/swim/failure_detector.hpp"
#include "membership/swim/gossiper.hpp"
#include "membership/swim/graceful_leave.hpp"
#include "membership/swim/indirect_probes.hpp"
#include "membership/swim/isolation.hpp"
#include "membership/swim/local_health.hpp"
#include "membership/swim/local_status.hpp"
#include "membership/swim/loss_prober.hpp"
#include "membership/swim/member_table.hpp"
#include "membership/swim/probe_history.hpp"
#include "membership/swim/prober.hpp"
#include "membership/swim/push_pull_sessions.hpp"
#include "membership/swim/reap_queue.hpp"
#include "membership/swim/seeds.hpp"
#include "membership/swim/state_merger.hpp"
#include "membership/swim/swim_context.hpp"
#include "membership/swim/sync.hpp"
#include "membership/swim/sync_schedule.hpp"

namespace troupe::membership {

class swim {
 public:
  /// `self` names this life of this node; `address` is what others dial. Starts alone, mode joining.
  /// REQUIRES: valid options, a node and an epoch, a node's name.
  swim(const options& settings, identity self, std::string name, endpoint address, std::uint64_t seed,
       time_point now);

  /// Before `join`: an earlier life of this node is dead, and began so late by its clock. This one is later.
  void outlive(epoch earlier, actions& out);

  /// Asks each seed for a sync, again and again (with jitter, options::join_retry_interval) until one
  /// answered. A seed that is this node's own address counts as answered. Seeds are kept for healing. Called
  /// again (names resolve to new addresses) it replaces the seeds, and asks them unless this node has joined.
  void join(std::vector<endpoint> seeds, time_point now, actions& out);

  /// A packet that arrived by UDP. Packets that name another target or make no sense change nothing.
  void receive(const packet& incoming, endpoint from, time_point now, actions& out);

  /// Everything due at or before `now`. Call at `next_deadline()`; calling earlier does no harm. After a
  /// call of any of these, ask for `next_deadline()` again. Hand over what has arrived first: a late tick
  /// before its packets looks like loss.
  void tick(time_point now, actions& out);
  time_point next_deadline() const;

  /// One side of a sync; sync.hpp says how it is run. The initiator's first message is `opening`.
  sync_session begin_sync(endpoint with, sync_message& opening) const;
  sync_session serve_sync() const;
  /// What to send back, if anything. Errors: the other side's message is wrong, or this node has left; the
  /// text says why, and the session is over.
  result<std::optional<sync_message>> receive_sync(sync_session& session, const sync_message& message,
                                                   time_point now, actions& out);
  /// Once for each session, however it ended.
  void end_sync(sync_session& session);
  /// No stream came about, or none that answered.
  void sync_failed();
  /// The message of a stream ping. `sync_kind::pong` from `target` is the answer.
  sync_message ask_presence(identity target) const;

  /// This node's own document and mode: a new version, announced at once. A document beyond the bounds is
  /// not published, and a note says why. The same document or mode again does nothing.
  void publish(std::vector<service_entry> services, std::string zone, time_point now, actions& out);
  void set_mode(membership::mode mode, time_point now, actions& out);
  /// How far this node's own workers lag, 0 (they keep up) to `max_worker_lag`: told to the others at most
  /// once per local_status::restate_interval.
  void set_worker_lag(int level, time_point now, actions& out);
  /// Announces that this node has left. Final. It is repeated until options::leave_fanout different peers
  /// have acknowledged it, or graceful_leave::leave_limit has passed: `leave_done`.
  void leave(time_point now, actions& out);
  /// True once nothing is to be waited for after `leave`.
  bool leave_done() const;

  /// Evidence from elsewhere that the peer's process lives (an RPC reply): counts as an ack.
  void heard_from(identity peer, time_point now);
  /// A stream ping reached the process that it was for. Counts as an ack, and as a packet lost.
  void stream_answered(identity peer, time_point now, actions& out);

  /// Where this node stands: true once a seed has answered (or there are no seeds).
  bool joined() const { return seeds_.joined(); }
  /// Lifeguard's local health: 0 is healthy, up to options::max_local_health_multiplier.
  int local_health() const { return health_.value(); }
  /// True while this node reaches so few that it doubts itself rather than the others (isolation.hpp).
  bool isolated() const { return isolation_.holds(); }
  const known_node& self() const { return table_.self(); }
  /// Everyone known, this node included; dead and left until they are forgotten. Cheap.
  const member_array& members() const { return table_.everybody(); }
  /// One of them with all that is known of it; nothing for a stranger.
  std::optional<member> find(node_id who) const;
  /// All of them so, in no particular order: `visit(member)`.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const auto& known : table_.everybody()) visit(table_.whole(known));
  }
  counters counted() const;

 private:
  swim_context step_at(time_point now, actions& out);

  // What time does.
  void run(const swim_context& at);
  void notice_stall(const swim_context& at);
  void conclude(const probe_end& ended, const swim_context& at);
  void judge_isolation(const swim_context& at);
  void end_isolation(const swim_context& at);
  void call_roll(const swim_context& at);
  void restate(const swim_context& at) { self_report_.restate(loss_watch_.lossy(), at); }
  void release_events(const swim_context& at);

  // What comes in.
  void take(const packet& incoming, const endpoint& from, const swim_context& at);
  bool is_for_this_node(const packet& incoming, const endpoint& reply_to, const swim_context& at);
  bool misjudges_this_node(const packet& incoming) const;
  std::size_t room_for_answer(const packet& incoming, const endpoint& reply_to) const;
  void receive_ping(const packet& incoming, const endpoint& reply_to, bool misjudged, const swim_context& at);
  void receive_ack(const packet& incoming, const endpoint& reply_to, const swim_context& at);
  void note_contact(const swim_context& at);
  void take_facts(sync_session& session, const sync_message& message, const swim_context& at);
  void heed(const lesson& taught, const swim_context& at);
  void renew(epoch outlived, const swim_context& at);

  // The end.
  void stop(std::string why, const swim_context& at);
  void end_activities();
  std::string superseded_by(const endpoint& successor) const;

  options settings_;
  random_source random_;
  std::uint64_t next_sequence_;  // of pings
  prober prober_;
  sync_schedule syncs_;
  seeds seeds_;

  member_table table_;
  reap_queue departed_;
  probe_history reach_;
  membership::local_health health_;
  gossiper gossip_;
  event_batch events_;
  counters counted_;

  indirect_probes relays_;
  failure_detector failure_detector_;
  isolation isolation_;
  loss_prober loss_watch_;
  local_status self_report_;
  state_merger merger_;
  push_pull_sessions desk_;
  graceful_leave leave_;
};

}  // namespace troupe::membership
