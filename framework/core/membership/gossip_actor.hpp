// The actor that runs the gossip membership protocol. It connects the SWIM state machine, which does no I/O,
// to the UDP socket, the TCP streams, the list of seed nodes and gossip encryption. In an observer (a client
// that does not gossip), it runs a subscription to a member's list instead.
//
// The actor pushes membership changes to the router. The router never polls.
//
// The actor runs on the event loop. Its public methods are thread-safe: each sends it a message, and
// gossip_messages.cpp lists them. Callbacks run on the loop, or are destroyed if the actor has exited.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/random.hpp>

#include "base/deadline_set.hpp"
#include "base/ring_buffer.hpp"
#include "membership/gossip_options.hpp"
#include "membership/inbound_streams.hpp"
#include "membership/keyring_manager.hpp"
#include "membership/outbound_streams.hpp"
#include "membership/seed_list.hpp"
#include "membership/swim/event_history.hpp"
#include "membership/swim/subscriber.hpp"
#include "membership/swim/swim.hpp"
#include "net/datagram_socket.hpp"
#include "net/timer.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"

namespace troupe::membership {

class gossip_actor final : public runtime::pinned_actor, private outbound_streams::delegate {
 public:
  /// Callbacks into the rest of the node. All of them run on the event loop thread.
  struct collaborators {
    /// Receives the current state of each member that has changed.
    std::function<void(std::vector<member>)> on_members_changed;
    /// Reports that this node has switched to a new epoch (the number that distinguishes its runs).
    std::function<void(epoch)> on_new_epoch;
    /// Reports that this node cannot be a member of the cluster and must stop.
    std::function<void(const std::string& reason)> on_fatal_error;
    /// Removes the services that a member is not authorized to host, before the rest of this node sees the
    /// member. May be unset.
    std::function<void(member&)> filter_services;
    /// Called once, after `on_members_changed`, when this node has first joined its cluster. May be unset.
    std::function<void()> on_joined{};
  };

  gossip_actor(const runtime::node_context& shared, const gossip_options& options, net::owned_fd udp_fd,
               collaborators callbacks);

  /// Replaces the list of services that this node advertises. Does nothing if this node only observes the
  /// cluster without being a member.
  void publish(std::vector<service_entry> services);
  void set_mode(mode new_mode);
  /// Calls `change`, which modifies `gossip_options::value`, and replicates the result. `on_done` does not
  /// wait for other members. Errors: those of `change`; `unavailable` unless this node is a member of its
  /// cluster.
  void change_value(std::function<result<void>()> change, std::function<void(result<void>)> on_done);
  /// Reports that traffic from `peers` arrived on a connection, which proves that they are alive.
  void report_alive(std::vector<identity> peers);
  /// Pings the member `target` over a new TCP connection, and reports whether it responded within 5 s. The
  /// result does not affect the member's state. The caller limits the number of checks.
  void check_address(identity target, std::function<void(bool)> on_result);
  /// Adds seed nodes ("host:port") and contacts them immediately, even if this node has already joined. This
  /// can merge two clusters that have the same name.
  void join(std::vector<std::string> seeds);
  /// Leaves the cluster gracefully. `on_left` runs when enough peers have acknowledged the leave, or after a
  /// timeout.
  void leave(std::function<void()> on_left);
  /// Blocks until the actor has exited, so it must not be called from an actor.
  void stop();
  /// Handles a message of a state exchange (sync) or a subscription that arrived on the inbound connection
  /// `stream_id`. `peer` is the identity in the sender's certificate, if it has one. `respond` is called on
  /// the event loop thread.
  void on_sync_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                       std::vector<std::byte> message, inbound_streams::responder respond);
  void on_sync_closed(std::uint64_t stream_id);
  struct report {
    std::vector<member> members;
    bool joined = false;
    /// True for a new observer that has heard only from nodes that have not joined, and so cannot route yet.
    bool awaits_full_list = false;
    bool isolated = false;  // True if this node reaches so few members that it suspects its own network.
    std::optional<error> join_error;          // Why this node has not joined, if a cause is known.
    std::map<endpoint, error> seed_failures;  // The latest error from each seed node.
    // The cluster's name. A client-only node that started without one learns it from a member.
    std::string cluster;
    duration loop_lag{0};  // The longest delay of any event loop among the checks of the last 5 s.
    runtime::counters counters;
  };
  void inspect(std::function<void(report)> on_result);
  /// Receives members on the event loop, after `on_members_changed`. Returns false to end its subscription.
  using member_listener = std::function<bool(const std::vector<member>&)>;
  /// Passes all members to `listener`, and then those that change.
  void subscribe(member_listener listener);
  /// The result of `history`: the membership events whose sequence number is above its argument `after`, and
  /// the sequence number of the newest event.
  struct event_page {
    std::vector<past_event> events;
    std::uint64_t last_sequence = 0;
  };
  void history(std::uint64_t after, std::function<void(event_page)> on_result);
  /// Decrypts and runs an operator's command to change the cluster keys. See net/security/keyring.hpp.
  void run_keyring_command(std::vector<std::byte> command,
                           std::function<void(result<std::string>)> on_result);
  void inspect_keyring(std::function<void(keyring_manager::report)> on_result);

 protected:
  caf::behavior make_behavior(caf::event_based_actor& self) override;
  void begin() override;
  void run_batch() override;

 private:
  enum class deadline {
    check_lag,
    join_cluster,
    retry_seeds,
    give_up_seeds,
    retry_rejection,
    forget_rejection,
    count
  };
  /// Before a node joins, it fetches a member list without announcing itself. If a live member at another
  /// address has its name, the node pings that member, and does not join if the member responds. Two
  /// processes with one name would otherwise displace each other repeatedly.
  enum class name_check : std::uint8_t { fetching, pinging, complete };

  void on_sync_settled(const endpoint& peer, bool has_peer_joined) override;
  void on_sync_failed(const endpoint& peer, const error& reason) override;
  void on_rejected(const endpoint& peer, const error& reason) override;
  void on_handshake(const std::string& cluster) override;
  void on_ping_result(identity peer, bool is_acked) override;
  void on_address_checked(identity peer, bool is_acked) override;
  void on_key_missing(identity peer) override { inbound_.on_key_missing(peer); }
  void on_member_list(const endpoint& peer, const sync_message& message) override;
  void on_subscription_ended(const endpoint& peer, const error& reason) override;
  void flush_actions() override;

  // The longer handlers of control messages.
  void apply_mode(mode new_mode);
  result<void> apply_value_change(const std::function<result<void>()>& change);
  void record_alive(const std::vector<identity>& peers);
  void start_address_check(identity target, std::function<void(bool)> on_result);
  void receive_sync(std::uint64_t stream_id, const std::optional<principal>& peer,
                    const std::vector<std::byte>& message, const inbound_streams::responder& respond);
  report make_report();
  void start_leaving(std::function<void()> on_left);
  void close();

  void publish_version_label();
  void resolve_seeds();
  void on_packet(std::span<const std::byte> datagram, const endpoint& source);
  void send_packet(const actions::outgoing_packet& action);
  void send_keyring_updates();
  void negotiate_key();
  void report_changes(std::vector<member> changed);
  void report_observed(std::vector<member> changed, time_point now);
  void start_join_check(time_point now);
  void join_cluster();
  void fail(error reason);
  void on_seeds_resolved(const seed_list::resolution& outcome);
  void perform(actions batch, time_point now, std::vector<member>& changes);
  /// Applies `collaborators::filter_services` to each of `members`.
  std::vector<member> apply_filter(std::vector<member> members) const;
  bool is_unsettled(const endpoint& seed) const;
  void update_seed_wait(time_point now);
  bool may_join() const;
  bool has_joined() const;
  metric_list collect_counters() const;
  void check_loop_lag(time_point now);
  void on_timer();
  void arm_timer();

  const runtime::node_context& shared_;
  gossip_options options_;
  collaborators callbacks_;
  net::event_loop& loop_;
  std::string cluster_name_;  // Empty on a non-member node until it learns the name from a member.
  std::uint64_t cluster_hash_;
  keyring_manager keyring_;
  security::gossip_encryption& encryption_;
  swim swim_;
  std::unique_ptr<net::datagram_socket> socket_;
  std::unique_ptr<net::timer> timer_;
  actions actions_;
  name_check name_check_ = name_check::fetching;
  endpoint duplicate_address_;  // of the member that has this node's name
  bool awaits_seeds_ = true;    // See `update_seed_wait`.
  std::set<endpoint> settled_seeds_;
  random_source random_{shared_.seed_for(loop_)};
  /// This wait is bounded, because an isolated member looks like one that has not joined.
  time_point awaits_full_list_until_{};
  std::optional<error> fatal_error_;
  /// An observer subscribes to the member list for its whole lifetime, and a member only until it joins.
  std::optional<subscriber> subscriber_;
  inbound_streams inbound_;
  outbound_streams outbound_;
  seed_list seeds_;
  event_history history_;
  std::function<void()> on_left_;
  std::vector<member_listener> listeners_;
  std::multimap<identity, std::function<void(bool)>> address_checks_;  // the callbacks of `check_address`
  ring_buffer<duration> recent_loop_lags_{10};                         // one for each check
  bool ready_log_pending_ = false;  // The node is ready, but has not logged that yet.
  std::string last_warning_;
  std::optional<error> rejection_;  // See `on_rejected`.
  std::set<endpoint> rejecting_peers_;
  std::size_t peak_live_count_ = 1;
  bool has_logged_rejection_ = false;
  deadline_set<deadline> deadlines_;
  struct {
    std::uint64_t foreign = 0, malformed = 0;
  } ignored_packets_;
};

}  // namespace troupe::membership
