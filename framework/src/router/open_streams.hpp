// The streams of this node's calls: who is at the other end of each of them, how far its reader is behind,
// and who goes on with it where that end is lost. On the event loop's thread.
//
// A stream of results goes on elsewhere by the same call made anew, which asks for what follows the last item
// that came. Items of the one before are told by their attempt, and dropped. A stream of parameters is sent
// anew from its beginning, as long as all of it is here.
//
// The decisions are made in the module `streaming`. This class holds the calls and frames, and acts on them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/router/client_stream_writer.hpp>
#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/wire/frame.hpp>

#include "streaming/rebalancer.hpp"
#include "streaming/replay_buffer.hpp"
#include "streaming/resumption_policy.hpp"

namespace troupe::router {

class open_streams {
 public:
  /// What it needs of the router: `call` makes a call after a while; what the sender at a node is to hear.
  struct collaborators {
    std::function<void(call_ptr what, duration wait)> call;
    std::function<void(wire::credit what, node_id at)> credit;
    std::function<void(attempt_id to, std::vector<std::byte> frames, node_id at)> send;
    std::function<void(attempt_id which, node_id at)> withdraw;
    std::function<bool(node_id than, std::string_view service)> is_served_beside;
    std::function<bool(identity node, std::string_view service)> is_served_by;
    std::function<std::string(attempt_id which, node_id at)> name_of;  // for people
  };
  /// `rebalance`: as router::options::stream_rebalance_window.
  explicit open_streams(collaborators others, duration rebalance = 30s, std::uint64_t seed = 1)
      : others_(std::move(others)), rebalancer_(rebalance, seed) {}

  /// The head of a call's stream has come, of an attempt at that node. Whoever has no `items` wants the head
  /// alone. `credit`: for what its caller sends.
  void open(const call_ptr& call, attempt_id attempt, node_id from,
            std::size_t credit = streaming::stream_window::first);
  std::size_t count() const { return streams_.size(); }
  /// An item, or credit. Errors: why the link that it came by must close. Of a stream that is over it is
  /// dropped.
  result<void> take(node_id from, wire::message_ptr what);
  /// Whether a partly received message of `bytes` may be kept (outgoing_call::admit_partial). If not, the
  /// stream ends with that error. REQUIRES: the stream is open.
  bool admit_partial(attempt_id attempt, std::size_t bytes);
  /// False: it is not the last reply of a stream of that node. `whole`: which `last` was read from; taken
  /// where it has results.
  bool end(node_id from, const wire::reply& last, wire::message_ptr& whole, time_point now);
  /// A call that was to go on with a stream has failed. False: it is not made once more, and the stream ends
  /// by it.
  bool try_again(const outgoing_call& failed, code why, time_point now);
  /// What a call that is made for a stream goes on with, and why, until it has ended; else empty.
  std::string_view resume_reason(const outgoing_call& call) const;
  /// It has ended, one way or the other.
  void forget(const outgoing_call& failed) { moving_.erase(failed.items.get()); }

  /// The link to that node is gone.
  void lose(node_id from, const std::string& why, time_point now);
  /// The link of this one stream is gone. Does nothing if it is not an open stream from that node.
  void lose(attempt_id attempt, node_id from, const std::string& why, time_point now);
  /// The stream's link was replaced. If the stream can be resumed, that happens at a random time within
  /// `window`, so that the streams of a link do not all start again at once. Otherwise it stays on the old
  /// link.
  void migrate(attempt_id attempt, duration window, time_point now);
  /// That node will stop, or says nothing any more: what can go on elsewhere does. What cannot stays.
  void avoid(node_id node);
  /// That node serves it now, too, as one of so many: its share of the streams goes there in time.
  void spread(std::string_view service, identity to, std::uint32_t replicas, time_point now);
  void end_all(const std::string& why);

  /// A few times a second: those that have said nothing for longer than they may are lost, and those that are
  /// to go elsewhere do.
  void check(time_point now);
  /// When to call `check` next; `never` if no stream has an idle timeout or a planned move.
  time_point next_check() const;
  /// Its caller says something. Nothing, where it has ended.
  void hear(stream_word said);
  /// Has all leave that callers have sent since the last time.
  void flush();

  bool is_any_from(node_id node) const;
  bool is_open(attempt_id attempt, node_id from) const;
  /// Appends the attempts of the open streams from that node.
  void list_attempts(node_id from, std::vector<attempt_id>& attempts) const;

 private:
  struct stream {
    node_id from;
    call_ptr call;  // that it is the answer to
    streaming::stream_window window;
    wire::frame last;                                // the last item, if the method has a resume position
    std::unique_ptr<streaming::replay_buffer> sent;  // null where the caller sends none
    streaming::resumption_policy policy;

    streaming::upload_state upload() const;
    bool can_resume() const { return policy.can_resume(upload()); }
  };
  /// One that waits for another head.
  struct moving_stream {
    stream what;
    std::string story;            // whom it had, behind how many items, and why no more
    bool is_rebalancing = false;  // the call is for one new replica; if it fails, any replica will do
  };
  /// For what a stream's caller sends.
  auto sender_of(const stream& which, attempt_id attempt) const {
    return [this, attempt, at = which.from](std::vector<std::byte> frames) {
      others_.send(attempt, std::move(frames), at);
    };
  }

  void send(const client_stream_writer& by, attempt_id of, std::vector<std::byte> frame);
  result<void> credited(node_id from, const wire::message& message);
  void begin_sending(stream& which, client_stream_writer& by, attempt_id attempt, std::size_t credit);
  void lose_quiet(time_point now);
  void move_planned(time_point now);
  /// `to`: none in particular where it is null.
  void move(attempt_id from, stream which, const std::string& why, duration wait, node_id to = {});
  void lose(attempt_id from, stream which, code code, const std::string& why, time_point now);
  /// Ends an open stream with this error, and cancels it at its sender.
  void cancel(attempt_id attempt, const error& reason);
  static void break_off(const stream& which, code code, const std::string& why);
  /// Takes out those of a node.
  template <class Which>
  std::unordered_map<std::uint64_t, stream> extract(node_id from, Which which);

  collaborators others_;
  streaming::rebalancer rebalancer_;
  std::unordered_map<std::uint64_t, stream> streams_;  // by their attempts
  std::unordered_map<const incoming_stream*, moving_stream> moving_;
  time_point last_check_{};
  bool may_be_quiet_ = false;          // there was one that may be quiet for so long only, at the last look
  std::vector<attempt_id> unflushed_;  // whose callers have just sent something
};

}  // namespace troupe::router
