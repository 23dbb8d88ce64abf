// The links that this node has made to others, and what comes in on them: the counterpart of
// server/ingress.hpp.
//
// It knows where nodes listen, dials and says hello, reads frames, and watches who still answers. What that
// means for calls is the router's. On the event loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <capnp/message.h>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/net/keep_alive.hpp>
#include <troupe/wire/features.hpp>

#include "net/connection.hpp"
#include "router/core/link_renewal.hpp"
#include "router/node_change.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::router {

class connection_pool final : public net::connection::owner {
 public:
  /// Who is told. It may send, dial and hang up meanwhile, but for `on_silence`.
  class listener {
   public:
    virtual ~listener() = default;
    virtual void on_node_change(const router::node_view& now_known, time_point now) = 0;
    /// The link is made, and the node has said welcome: it may be sent to.
    virtual void on_link_up(node_id to, wire::feature_set agreed, time_point now) = 0;
    /// The link is gone, or none could be made. `why` is a sentence.
    virtual void on_link_down(node_id to, const std::string& why, time_point now) = 0;
    virtual void on_congestion(node_id to, congestion what, time_point now) = 0;
    /// Frames have come in on an established link; what they say is told next.
    virtual void on_heard(node_id from, time_point now) = 0;
    /// Errors: why the link must close.
    virtual result<void> on_reply(node_id from, wire::message_ptr reply, time_point now) = 0;
    /// Of a stream: an item, or credit. The same.
    virtual result<void> on_stream(node_id from, wire::message_ptr what) = 0;
    /// A part of a large reply or stream item has arrived; `bytes` is its full size. Called again as more of
    /// it arrives. If this returns false, the message is discarded and never delivered.
    virtual bool on_partial_message(node_id from, attempt_id attempt, std::size_t bytes, time_point now) = 0;
    virtual void on_load(node_id from, const wire::load_answer& said, time_point now) = 0;
    /// It does not answer any more, though its link is there: said once a silence, by `check`.
    virtual void on_silence(node_id from, time_point now) = 0;
    /// All that came at once has been told.
    virtual void on_batch_end(time_point now) = 0;
  };

  /// Knows which attempts are in flight, so that a replaced link stays open exactly as long as it is needed.
  class attempt_owner {
   public:
    virtual ~attempt_owner() = default;
    /// The attempts that are in flight on the node, open streams included.
    virtual std::vector<attempt_id> attempts_on(node_id node) const = 0;
    virtual bool is_in_flight(attempt_id attempt, node_id node) const = 0;
    /// A new link carries the node's new attempts from now on. `attempts` remain on the old link, which can
    /// stay open for `time_left`.
    virtual void on_link_replaced(const std::set<attempt_id>& attempts, duration time_left,
                                  time_point now) = 0;
    /// A replaced link has closed, and the node's current link is still open. Some `attempts` may have ended.
    virtual void on_attempts_lost(node_id node, const std::set<attempt_id>& attempts, const std::string& why,
                                  time_point now) = 0;
  };

  /// `told` and `attempts` outlive this.
  connection_pool(const runtime::node_context& shared, listener& told, attempt_owner& attempts)
      : shared_(shared), listener_(told), attempts_(attempts) {}
  connection_pool(const connection_pool&) = delete;
  connection_pool& operator=(const connection_pool&) = delete;

  /// What membership says of another node. A link to a node that has moved or gone is closed.
  void learn(const node_change& what, time_point now);
  struct label {
    std::string name;
    std::string address;
  };
  /// For people; an unknown node's name is its number.
  label label_of(node_id node) const;

  /// Brings about `on_link_up` or `on_link_down`; the one that is there already is up at once.
  void dial(node_id to, time_point now);
  void hang_up(node_id to, const std::string& why);
  struct open_link {
    net::connection* connection;
    wire::feature_set features;  // agreed on it
  };
  /// None before the node's welcome.
  std::optional<open_link> find(node_id to);
  /// The same, for a new attempt that is about to be sent.
  std::optional<open_link> assign(node_id to, attempt_id attempt);
  /// The link that carries the attempt, which may be one that was replaced. Null if the node has no link.
  net::connection* link_of(node_id to, attempt_id attempt);

  /// To be called at `next_check`: who is silent, and whom dialling took too long.
  void check(time_point now);
  time_point next_check() const { return next_check_; }
  /// Who was heard on a link is told to `heard`, a few times a second.
  void report_life(std::function<void(std::vector<identity>)> heard) { heard_ = std::move(heard); }

  void close_all(const std::string& why);
  void collect_stats(std::vector<runtime::connection_stats>& links, runtime::counters& counted) const;

 private:
  /// Whether the other end of one link still responds.
  struct liveness {
    net::keep_alive pulse{{}, {}};
    std::uint64_t received_bytes = 0;  // at the last check
    std::uint64_t sent_bytes = 0;

    /// Whether bytes arrived since the last check. `stalled`: this process itself did not run.
    bool update(const net::connection& link, bool stalled, time_point now);
  };
  /// A link that was replaced. It stays open until its attempts have ended or its certificate expires.
  struct draining_link {
    std::unique_ptr<net::connection> connection;
    liveness health;
    std::set<attempt_id> attempts;  // those that have ended are removed lazily
  };
  /// Links to close once the check has finished, with the reasons.
  using closing_list = std::vector<std::pair<net::connection*, const char*>>;

  struct peer {
    node_id id;
    std::string name;
    endpoint address;
    router::node_view view;
    std::unique_ptr<net::connection> connection;
    bool welcomed = false;
    identity life;               // who said welcome
    wire::feature_set features;  // agreed on this link
    time_point dial_limit = never;
    liveness health;
    router::link_renewal renewal;
    std::unique_ptr<net::connection> next;  // is being dialled to replace `connection`, until `dial_limit`
    std::vector<draining_link> draining;
  };

  void on_open(net::connection& which) override;
  void on_frames(net::connection& which, std::vector<wire::frame>& frames) override;
  void on_unfinished(net::connection& which, std::size_t bytes) override;
  void on_closed(net::connection& which, const std::string& why) override;
  void on_congestion(net::connection& which, congestion what) override;

  // Errors: why the link must close.
  result<void> read_frame(peer& from, wire::frame what, time_point now);
  void read_welcome(peer& from, const wire::message& answer, time_point now);
  /// What answers a hello on a link to `to`. Errors: that link must close.
  result<std::pair<wire::welcome, wire::feature_set>> agree(const peer& to, const net::connection& on,
                                                            const wire::message& answer) const;
  result<void> read_load_answer(const peer& from, const wire::message& message, time_point now);
  result<void> read_go_away(peer& from, const wire::message& message, time_point now);
  void dial_replacement(peer& to, time_point now);
  result<void> change_over(peer& to, wire::frame welcome, time_point now);
  void check_replacement(peer& to, time_point now, closing_list& closing);
  void check_draining(peer& to, bool stalled, time_point now, closing_list& closing);
  /// A link other than the peer's current one has closed.
  void drop(peer& to, const net::connection& which, const std::string& why, time_point now);
  /// Why its link must close; null: it stays.
  const char* check_pulse(peer& other, time_point now);

  const runtime::node_context& shared_;
  listener& listener_;
  attempt_owner& attempts_;
  std::unordered_map<node_id, peer> peers_;
  std::function<void(std::vector<identity>)> heard_;
  time_point next_check_ = never;
  time_point last_check_{};
  std::uint64_t bad_frames_ = 0;
  std::uint64_t keepalive_timeouts_ = 0;
};

}  // namespace troupe::router
