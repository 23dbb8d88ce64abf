// The links that callers have made to this node, and what comes in on them.
//
// It reads frames: hellos and pings it answers itself, requests go to the dispatcher with their caller and
// their service, cancels to the caller's requests, membership's exchanges to whoever keeps membership. On the
// event loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/server/server_options.hpp>
#include <troupe/wire/frame.hpp>

#include "net/connection.hpp"
#include "net/listener.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/arrival_times.hpp"
#include "server/client_session.hpp"
#include "server/hosted_service.hpp"
#include "server/incoming_request.hpp"
#include "server/partial_messages.hpp"
#include "server/peer_table.hpp"
#include "server/pending_handshakes.hpp"
#include "server/request_dispatcher.hpp"

namespace troupe::server {

/// Which link it is.
using link_number = std::uint64_t;

class ingress final : public net::connection::owner {
 public:
  /// `exchange` gets the messages of a membership sync, link by link: the link's number, the bytes, and a
  /// function for the answer, to be called on the event loop's thread; it sends the message unless it is
  /// empty, and closes the link unless the reason is. `exchange_cut`: that link is gone.
  struct collaborators {
    using sync_answer = std::function<void(std::vector<std::byte> message, std::string why)>;
    std::function<void(link_number, const std::optional<principal>& shown, std::vector<std::byte>,
                       sync_answer)>
        exchange;
    std::function<void(link_number)> exchange_cut;
  };

  /// `services` and `desk` must outlive it.
  ingress(const runtime::node_context& shared, const server_options& options, net::owned_fd listening,
          const service_table& services, request_dispatcher& desk, collaborators others);

  /// `wake` brings about `read_local`, from any thread.
  void start(std::function<void()> wake);
  /// Takes no more links.
  void stop_accepting();
  /// Closes all links.
  void close(const std::string& why);

  /// Where the router puts requests to this very node.
  const std::shared_ptr<runtime::inbox<wire::frame>>& local_requests() const { return local_requests_; }
  void read_local(time_point now);

  /// Tells every caller that this node will stop.
  void say_go_away(const std::string& why);
  /// How many links hold answers that the kernel has not taken yet.
  std::size_t still_sending() const;
  /// Closes the links that are silent, do not read, or have not said hello in time. About once a second.
  void close_overdue(time_point now);
  /// Sends a pong on each link that waits for memory, at most every 200 ms. The pings on such a link are not
  /// read, and its caller would take the node for dead. Call it whenever the dispatcher polls its waiting
  /// work.
  void keep_waiting_links_alive(time_point now);
  /// Who asks for what, and which requests are past their deadline. As often.
  void look_at_requests(time_point now);

  void collect_stats(std::vector<runtime::connection_stats>& links, runtime::counters& counted) const;

 private:
  /// A link's part in the limits of its peer.
  struct link_usage {
    std::string name;                     // in `peers_`; empty before the hello
    partial_messages* partial = nullptr;  // of the peer; null before the hello
    memory_charge buffers;
    memory_charge unsent;
    bool waits_for_budget = false;
    bool paused = false;               // for the budget or for congestion
    std::uint64_t sent_bytes = 0;      // at the last check
    time_point blocked_since = never;  // the first check that saw queued output and no progress after it
  };
  struct inbound {
    client_session who;
    std::unique_ptr<net::connection> connection;
    endpoint from;
    time_point accepted{};
    time_point heard{};
    arrival_times arrivals;
    link_usage limits;
    std::uint64_t seen_bytes = 0;  // received when it was last looked at
    std::size_t unfinished = 0;    // bytes of frames that are not whole yet
    bool surplus = false;          // it came when there were enough
    enum class sync { none, idle, answering } sync = sync::none;
  };
  struct link_progress {
    link_number link = 0;  // 0: none
    std::uint64_t received_bytes = 0;
  };
  struct counted_events {
    std::uint64_t accepted = 0, rejected = 0, failed_handshakes = 0, rejected_handshakes = 0, bad_frames = 0,
                  closed = 0, incomplete_handshakes = 0, syncs_served = 0, load_queries = 0;
  };

  void on_open(net::connection& which) override;
  void on_frames(net::connection& which, std::vector<wire::frame>& frames) override;
  void on_closed(net::connection& which, const std::string& why) override;
  void on_congestion(net::connection& which, congestion what) override;
  void on_unfinished(net::connection& which, std::size_t bytes) override;
  void on_output_held(net::connection& which, std::size_t bytes) override;

  // Per-peer limits (ingress_limits.cpp).
  /// Registers a link at its hello. Errors: those of peer_table::add_link.
  result<std::shared_ptr<peer_budget>> add_peer(inbound& peer, node_id node);
  /// Pauses or resumes reading, as the link's output queue and the peer's budget require.
  void apply_backpressure(inbound& peer);
  static void update_reading(inbound& peer);
  void set_partial_bytes(inbound& peer, std::size_t bytes);
  /// Whether another link has to complete its message first, because of the peer's limit or the node's.
  bool waits_for_other_link(const inbound& peer) const;
  /// Closes the link that others wait for at the node's limit, if it is too slow. About once a second.
  void close_blocking_link();
  /// Records the progress of writing. Returns true if the link has exceeded `server.write_timeout`.
  bool check_write_timeout(inbound& peer, time_point now) const;

  void add_listener(net::owned_fd listening);
  void accept(net::owned_fd fd, endpoint from);
  static void refuse(net::connection& connection, const error& why);
  // What is said to those that are refused.
  static error keyless();
  error too_many() const;
  // Errors of those that read: the peer broke the protocol, and its link is to be closed.
  result<void> read_frame(link_number number, inbound& peer, wire::frame what);
  result<void> read_hello(link_number number, inbound& peer, const wire::message& message);
  result<void> read_item(link_number number, inbound& peer, const wire::message& message);
  result<void> read_sync(link_number number, inbound& peer, const wire::message& message);
  void answer_sync(link_number number, const std::vector<std::byte>& answer, const std::string& why);
  void take_request(std::unique_ptr<incoming_request> request, client_session& from);
  result<void> tell_load(inbound& peer, const wire::message& message, time_point now);

  const runtime::node_context& shared_;
  server_options options_;
  const service_table& services_;
  request_dispatcher& dispatcher_;
  collaborators others_;
  net::event_loop& loop_;
  std::vector<std::unique_ptr<net::listener>> listeners_;
  bool accepting_ = true;

  std::unordered_map<link_number, inbound> connections_;
  pending_handshakes handshakes_;  // of them
  peer_table peers_;
  link_number last_link_ = 0;
  partial_messages partial_;  // of all links
  link_progress blocking_;    // the link that others waited for at the last check, if any
  time_point next_keep_alive_{};
  client_session local_;  // without a connection: the callers in this very process
  std::shared_ptr<runtime::inbox<wire::frame>> local_requests_;
  std::vector<wire::frame> local_frames_;

  counted_events counted_;
  runtime::rate_limited_logger complain_;
};

}  // namespace troupe::server
