// Membership's actor: UDP packets and streams on one side, the core in the middle, the router and whoever
// watches on the other.
//
// Only changes leave: one batch to the router for each turn that brought any. The router never asks.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/deadline_set.hpp"
#include "membership/gossip_options.hpp"
#include "membership/join_handshake.hpp"
#include "membership/keyring_manager.hpp"
#include "membership/seed_list.hpp"
#include "membership/swim/event_history.hpp"
#include "membership/swim/swim.hpp"
#include "membership/swim/worker_lag.hpp"
#include "membership/sync_streams.hpp"
#include "net/datagram_socket.hpp"
#include "net/timer.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"

namespace troupe::membership {

class gossip_actor final : public runtime::pinned_actor, private sync_streams::party {
 public:
  struct collaborators {
    /// Who is not as before, as they are now.
    std::function<void(std::vector<membership::member>)> members_changed;
    // On the event loop's thread, as all of these.
    std::function<void(epoch)> renewed;                  // this node's own, from now on
    std::function<void(const std::string& why)> barred;  // it must end: it may not be a member
    /// Removes the services that a member may not serve, before the rest of the node sees it. May be empty.
    std::function<void(membership::member&)> filter_services;
  };

  gossip_actor(caf::actor_config& config, caf::execution_unit* where, const runtime::node_context& shared,
               const gossip_options& options, net::owned_fd udp, collaborators others);
  ~gossip_actor() override;

  // From any thread: each happens in a later turn.

  void publish(std::vector<membership::service_entry> services);
  /// Sets the `stuck` flag of a published service. Later calls of `publish` keep it.
  void set_stuck(std::string service, bool stuck);
  void set_mode(membership::mode mode);
  /// Their processes live: something came from them on a link.
  void heard_from(std::vector<identity> peers);
  /// The seeds are added, and asked at once, also by a node that is among others: that joins two clusters of
  /// one name.
  void join(std::vector<std::string> seeds);
  /// `left` runs once enough peers have acknowledged it, or graceful_leave::leave_limit has passed.
  void leave(std::function<void()> left);
  void stop(std::function<void()> ended);
  /// A peer's message of a sync, on the link of that number; `answer` is called on the event loop's thread.
  void exchange(std::uint64_t stream, const std::optional<principal>& shown, std::vector<std::byte> message,
                sync_streams::reply answer);
  void exchange_cut(std::uint64_t stream);
  struct report {
    std::vector<membership::member> members;
    bool joined = false;
    bool isolated = false;                   // as membership::swim::isolated
    std::optional<error> problem;            // why it has not, where there is no hope for now
    std::map<endpoint, error> seeds_failed;  // what came of asking them last
    std::string cluster;  // an observer's: learnt from a member where it came without a name
    runtime::counters counted;
  };
  void inspect(std::function<void(report)> take);
  /// What happened after the event of that number; `last` is the number of the last one.
  struct past {
    std::vector<membership::past_event> events;
    std::uint64_t last = 0;
  };
  void history(std::uint64_t after, std::function<void(past)> take);
  /// See security/keyring_command.hpp.
  void order_keys(std::vector<std::byte> order, std::function<void(result<std::string>)> take);
  void inspect_keys(std::function<void(keyring_manager::report)> take);

 protected:
  void begin() override;
  void turn() override;

 private:
  enum class deadline { look, observe, enter, count };

  membership::sync_session begin_sync(endpoint with, membership::sync_message& opening) override;
  result<membership::sync_session> serve_sync() override;
  result<std::optional<membership::sync_message>> receive_sync(membership::sync_session& session,
                                                               const membership::sync_message& what) override;
  void end_sync(membership::sync_session& session) override;
  void exchange_failed() override;
  void sync_refused(const endpoint& with, const error& why) override;
  void welcomed(const std::string& cluster) override;
  membership::sync_message ask_presence(identity who) override;
  void stream_pinged(identity who, answered how) override;
  void settle() override;

  void receive(std::span<const std::byte> packet, const endpoint& from);
  void send_packet(const membership::actions::send& what);
  void tell_rings();
  void meet_stranger(time_point now);
  void observe_again(time_point now);
  bool observes() const { return options_.role == role::observer || !join_handshake_.is_open(); }
  void look_around(time_point now);
  void enter();
  void bar(error why);
  void seeds_resolved(const seed_list::resolution& outcome);
  void settle(time_point now);
  bool has_joined() const;
  void look_at_workers(time_point now);
  void ring();
  void arm();

  const runtime::node_context& shared_;
  gossip_options options_;
  collaborators others_;
  net::event_loop& loop_;
  std::string cluster_name_;  // empty: an observer's that has not met anybody
  std::uint64_t cluster_;     // its hash
  keyring_manager keys_;
  security::gossip_encryption& seal_;
  membership::swim core_;
  std::unique_ptr<net::datagram_socket> socket_;
  std::unique_ptr<net::timer> timer_;
  membership::actions actions_;
  join_handshake join_handshake_;
  sync_streams streams_;
  seed_list seeds_;
  struct {
    std::size_t count = 0;
    std::size_t unanswered = 0;  // since the last response from any member
  } observations_;
  membership::event_history history_;
  membership::worker_lag lag_;
  std::function<void()> left_;  // whom to tell that this node has left
  duration loop_late_{0};
  bool is_ready_ = false;  // and it has not been said yet
  bool greeting_ = false;  // the seeds are to be asked whether this node has joined or not
  std::string last_problem_;
  deadline_set<deadline> due_;
  struct {
    std::uint64_t foreign = 0, bad = 0;
  } ignored_packets_;
};

}  // namespace troupe::membership
