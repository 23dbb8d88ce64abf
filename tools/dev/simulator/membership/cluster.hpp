// A simulated cluster: one production SWIM state machine per node, connected by a simulated network and run
// in virtual time. This class provides the operations (start, crash, pause, ...), and the caller decides when
// to apply them.
//
// Each process has its own clock, with a random offset and rate. While a process is paused, incoming packets
// wait in its socket buffer until the buffer is full. TCP streams have latency, share the sender's uplink,
// and can time out. Every membership event is passed to the invariant checker.
//
// A run is deterministic. All randomness derives from the seed, and simultaneous events run in the order in
// which they were scheduled.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "../event_queue.hpp"
#include "invariant_checker.hpp"
#include "membership/swim/swim.hpp"
#include "network.hpp"
#include "traffic_policy/policy_store.hpp"
#include "verdict_judge.hpp"

namespace troupe::simulator {

/// The overhead of a UDP packet: IPv4 and UDP headers, plus encryption (key id, nonce and tag).
inline constexpr std::size_t packet_envelope_bytes = 28 + 40;

struct cluster_options {
  membership::options protocol;
  network_conditions network;
  double skew = 0;
  std::uint32_t services = 1;
  std::size_t max_tracked_views = 2100;  // nodes whose member lists are checked; limits memory use
  std::uint64_t seed = 1;
};

class cluster {
 public:
  explicit cluster(const cluster_options& options);
  ~cluster();
  cluster(const cluster&) = delete;
  cluster& operator=(const cluster&) = delete;

  // --- Processes ---------------------------------------------------------------------------------------

  /// Adds a stopped node with a unique name and IP address, and returns its index.
  std::uint32_t add_node();
  /// Starts a new process on `node`, which joins the cluster through the seed nodes in `seeds`. Without seed
  /// nodes, it stays alone until another node contacts it. Seed nodes behave like DNS names: if one moves to
  /// a new IP address, nodes that have not joined yet retry there.
  void start(std::uint32_t node, const std::vector<std::uint32_t>& seeds, disk disk_state = disk::kept,
             new_address address_change = new_address::same);
  /// Starts `node_count` nodes as an already converged cluster.
  void start_together(std::uint32_t node_count);
  void crash(std::uint32_t node);
  /// Suspends the whole process, including its timers.
  void pause(std::uint32_t node, duration length);
  /// Holds back the node's incoming and outgoing messages for `length`, while its timers keep running.
  void block(std::uint32_t node, duration length);
  /// Starts a graceful leave. The process exits after `linger`.
  void leave(std::uint32_t node, duration linger = 1s);
  void publish(std::uint32_t node, std::uint32_t services);
  void set_mode(std::uint32_t node, membership::mode mode);
  /// Adds the next version of the traffic policy of `service`. REQUIRES: the node is running and has not
  /// left.
  void apply_policy(std::uint32_t node, const std::string& service, const std::string& text);

  // --- Network -----------------------------------------------------------------------------------------

  /// Replaces the active network faults, which add to the baseline loss and delay in `options().network`.
  /// REQUIRES: each fault is of kind `loss`, `delay` or `cut`.
  void set_faults(const std::vector<fault>& faults);

  // --- Time --------------------------------------------------------------------------------------------

  /// Runs the simulation until the time `until`, or until an invariant is violated.
  void run_to(time_point until);
  void run(duration length) { run_to(now_ + length); }
  /// Runs until `condition` holds, checking it every `step`, and returns the elapsed time. Returns nullopt if
  /// `limit` passes or an invariant is violated first.
  std::optional<duration> run_until(duration limit, const std::function<bool()>& condition,
                                    duration step = 100ms);
  time_point now() const { return now_; }

  // --- Inspection --------------------------------------------------------------------------------------

  const cluster_options& options() const { return options_; }

  std::uint32_t size() const { return static_cast<std::uint32_t>(nodes_.size()); }
  bool is_running(std::uint32_t node) const { return nodes_[node].is_up; }
  /// Returns the running nodes in the order in which they started.
  const std::vector<std::uint32_t>& running_nodes() const { return running_nodes_; }
  /// Returns true if the node's process is paused or its messages are being held back by `block`.
  bool is_unresponsive(std::uint32_t node) const { return is_stalled(nodes_[node]); }
  /// Returns the node's SWIM state machine. REQUIRES: the node is running.
  const membership::swim& protocol(std::uint32_t node) const { return *nodes_[node].protocol; }
  const policy_store& policies(std::uint32_t node) const { return *nodes_[node].policies; }
  node_id id(std::uint32_t node) const { return nodes_[node].id; }
  const invariant_checker& checker() const { return checker_; }
  invariant_checker& checker() { return checker_; }
  /// Returns true if no network fault, packet loss or pause has been in effect since `since`.
  bool is_calm_since(time_point since) const { return !ever_disturbed_ || disturbed_until_ <= since; }
  bool has_converged() const { return checker_.disagreements() == 0; }
  const network::counters& network_counters() const { return network_.stats(); }
  /// Checks that each running node's member list matches the membership events it has emitted. REQUIRES: no
  /// node is holding back events to emit them as a batch.
  void verify_views();

  struct counters {
    std::uint64_t packets = 0, packet_bytes = 0, streams = 0, stream_bytes = 0;
    std::uint64_t pauses = 0, crashes = 0, starts = 0, restarts = 0, lost_disks = 0, leaves = 0, replays = 0;
    std::uint64_t wrong_deaths = 0;  // see verdict_judge.hpp
    std::uint64_t socket_overflows = 0, superseded = 0, notices = 0;
    std::size_t largest_packet = 0;
    std::uint64_t events = 0;  // simulator events processed
  };
  const counters& stats() const { return stats_; }
  /// Returns the bytes that the node has sent, over both UDP and TCP.
  std::uint64_t bytes_sent_by(std::uint32_t node) const { return nodes_[node].sent_bytes; }
  /// Returns the CPU time used so far by the state machine of node 0, the seed node that others join through.
  duration first_node_cpu() const { return first_node_cpu_; }
  /// Returns a hash of the run's history, for checking that runs are deterministic.
  std::uint64_t trace_hash() const { return trace_hash_; }

  /// Installs a function that may modify each packet as it is sent. Tests use it to provoke invariant
  /// violations.
  void set_packet_mutator(std::function<void(membership::packet&)> mutator) {
    packet_mutator_ = std::move(mutator);
  }
  /// Starts recording the timer ticks and packets that a node's state machine processes, so that
  /// `time_recorded_calls` can measure their CPU cost.
  void record_calls(std::uint32_t node);
  /// Replays the state machine calls captured by `record_calls` `rounds` times, and returns the median time
  /// of a round in seconds. The CPU caches are flushed before each call, because a real process only calls
  /// its state machine a few times per second.
  double time_recorded_calls(int rounds) const;

 private:
  struct node_state {
    std::unique_ptr<membership::swim> protocol;
    std::shared_ptr<policy_store> policies;
    std::string name;
    node_id id;
    std::uint32_t address = 0;
    std::uint64_t epoch = 0;  // identifies the node's most recent process instance
    bool is_up = false;
    bool is_leaving = false;
    /// Incremented whenever the process starts or exits, so that events scheduled before then are ignored.
    std::uint32_t generation = 0;
    std::vector<std::uint32_t> seeds;
    double clock_rate = 1;
    duration clock_offset{0};  // added to the node's clock
    time_point next_tick = never;
    time_point paused_until{};
    time_point stalled_until = time_point::min();  // the end of the latest pause or block, even if it is over
    time_point uplink_free_at{};
    time_point blocked_until{};
    std::size_t buffered_bytes = 0;
    // Outgoing packets that are held back until `blocked_until`.
    std::vector<membership::actions::outgoing_packet> held_packets;
    std::vector<std::uint32_t> buffered_packets;  // unread packets, as indices into `packets_`
    std::vector<std::uint32_t> stalled_streams;   // indices of the `streams_` with an unread message
    std::uint64_t sent_bytes = 0;
    std::uint64_t rate_limited_count = 0;  // suspicion messages that this process ignored as too frequent
    // Until this time, the network may still redeliver a suspicion message that this process ignored.
    time_point rate_limited_until{};
    std::uint64_t reported_incarnation = ~std::uint64_t{0};
    std::uint64_t reported_version = ~std::uint64_t{0};
  };
  struct in_flight_packet {
    membership::packet content;
    std::uint32_t from = 0;
    std::uint32_t bytes = 0;
    std::uint32_t pending_deliveries = 0;  // copies of the packet still in transit or in a socket buffer
    bool was_delivered = false;
  };
  struct stream;
  struct sim_event {
    enum class kind : std::uint8_t {
      packet,
      replay,
      tick,
      resume,
      unblock,
      process_exit,
      stream_opened,
      stream_message,
      stream_broken,
    } type = kind::tick;
    std::uint32_t node = 0;
    std::uint32_t slot = 0;
    std::uint32_t generation = 0;
  };
  struct recorded_call {
    time_point at{};
    endpoint from;  // the packet's sender; empty if the call was a timer tick
    membership::packet packet;
  };

  bool is_stalled(const node_state& process) const {
    return process.paused_until > now_ || process.blocked_until > now_;
  }
  time_point local_time(const node_state& process) const;
  time_point to_global_time(const node_state& process, time_point local) const;
  endpoint address_of(std::uint32_t index) const;
  std::uint32_t node_at(const endpoint& address) const;
  void add_to_trace(std::uint64_t value) { trace_hash_ = mix(trace_hash_ ^ value) + 1; }

  template <class Operation>
  void invoke(std::uint32_t node, Operation&& operation,
              invariant_checker::arrival arrival_kind = invariant_checker::arrival::first);
  void apply_actions(std::uint32_t node, membership::actions& actions,
                     invariant_checker::arrival arrival_kind);
  void schedule_tick(std::uint32_t node);
  void dispatch(const sim_event& event);
  void on_tick(std::uint32_t node, const sim_event& event);
  fault_context fault_context_for(std::uint32_t observer);
  void extend_disturbance(time_point until);

  // Processes.
  void start_process(std::uint32_t node, disk disk_state, new_address address_change);
  void introduce_all();
  void join_seeds(std::uint32_t node);
  std::vector<membership::service_entry> make_services(std::uint32_t count) const;
  void stall(std::uint32_t node, time_point& until, duration length, sim_event::kind end_event);
  void resume(std::uint32_t node);
  void unblock(std::uint32_t node);
  void judge_death(std::uint32_t observer, std::uint32_t subject);
  void drain_socket(std::uint32_t node);
  void exit_process(std::uint32_t node);

  // Packet delivery.
  void send_packet(std::uint32_t from, membership::actions::outgoing_packet& outgoing);
  void schedule_delivery(std::uint32_t slot, std::uint32_t to, duration delay);
  void schedule_replay(std::uint32_t slot, std::uint32_t to);
  void on_packet(const sim_event& event);
  void deliver_packet(std::uint32_t slot, std::uint32_t to, invariant_checker::arrival arrival_kind);
  void release_packet(std::uint32_t slot);

  // Simulated TCP streams.
  enum class purpose : std::uint8_t { sync, ping };
  void open_stream(std::uint32_t from, const endpoint& to, purpose use, identity ping_target);
  void on_stream_opened(std::uint32_t slot);
  void on_stream_message(std::uint32_t slot, std::uint32_t to);
  void end_stream(std::uint32_t slot);
  void send_on_stream(std::uint32_t slot, std::uint32_t from, membership::sync_message message);
  void receive_on_stream(std::uint32_t slot, std::uint32_t receiver);
  void close_stream(std::uint32_t slot);
  bool are_endpoints_up(const stream& connection) const;

  cluster_options options_;
  random_source random_;
  network network_;
  invariant_checker checker_;
  time_point now_{1h};
  event_queue<sim_event> queue_;
  std::vector<node_state> nodes_;
  std::vector<std::uint32_t> running_nodes_;
  std::vector<std::uint32_t> address_owners_;  // the node that has each simulated IP address, or ~0u
  std::vector<in_flight_packet> packets_;
  std::vector<std::uint32_t> free_packets_;
  std::vector<stream> streams_;
  std::vector<std::uint32_t> free_streams_;
  membership::actions scratch_;
  time_point disturbed_until_{};
  bool ever_disturbed_ = false;
  verdict_judge judge_;
  duration grace_period_{0};
  std::uint64_t trace_hash_ = 1;
  counters stats_;
  std::function<void(membership::packet&)> packet_mutator_;
  std::uint32_t recorded_node_ = ~0u;
  std::optional<membership::swim> recorded_protocol_;
  std::vector<recorded_call> recorded_calls_;
  duration first_node_cpu_{0};
};

}  // namespace troupe::simulator
