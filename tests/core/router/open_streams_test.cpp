// Tests for `open_streams`, the client side of streaming calls: flow control, idle timeouts, resumption and
// rebalancing.
#include "router/open_streams.hpp"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/random.hpp>

#include "router/outgoing_call.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using namespace troupe::router;

namespace {

constexpr node_id sender{7};
constexpr attempt_id attempt{1};

// A channel that records the stream commands that a reader posts.
class recording_channel final : public channel {
 public:
  void submit(call_ptr) override {}
  void cancel(call_ptr) override {}
  void post(std::function<void()>) override {}
  void post_stream_command(stream_command command) override { commands.push_back(command); }
  bool is_on_event_loop() const override { return false; }
  bool is_in_this_process() const override { return true; }

  std::vector<stream_command> commands;
};

/// An `open_streams` table that holds one stream from the node `sender`. Its callbacks record the resumed
/// calls, flow-control credit and cancellations for the test to check.
struct stream_fixture {
  explicit stream_fixture(const incoming_stream::resume_function& resume = {},
                          rpc::method_traits::idle_duration idle = {}, std::size_t other_streams = 0,
                          rpc::idempotency idempotency = rpc::idempotency::none)
      : reader(std::make_shared<incoming_stream>(fake_channel, resume)) {
    call->spec.traits.stream_idle_timeout = idle;
    call->spec.traits.idempotency = idempotency;
    call->init({.service = "news.Feed"}, "watch");
    call->response_stream = reader;
    reader->initial_credit(other_streams);
    streams.open(call, attempt, sender);
  }
  result<void> send(std::size_t bytes, node_id from = sender) {
    wire::item_envelope item(attempt);
    item.content().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
    return streams.on_message(from, wire::open(wire::copy_to_frame(item.message()), {}).value());
  }
  bool end(std::optional<wire::failure> failure = std::nullopt, node_id from = sender) {
    wire::message_ptr message;
    return streams.on_final_response(from, {.attempt = attempt, .load = {}, .failed = failure, .results = {}},
                                     message, {});
  }

  std::shared_ptr<recording_channel> fake_channel = std::make_shared<recording_channel>();
  std::shared_ptr<incoming_stream> reader;
  call_ptr call = std::make_shared<outgoing_call>();
  std::vector<call_ptr> resumed_calls;
  std::vector<duration> delays;
  std::size_t credited_bytes = 0;
  std::vector<std::pair<attempt_id, node_id>> cancelled;
  open_streams streams{
      {.start_call =
           [this](call_ptr resumed, duration delay) {
             resumed_calls.push_back(std::move(resumed));
             delays.push_back(delay);
           },
       .send_credit = [this](wire::credit grant, node_id) { credited_bytes += grant.bytes; },
       .send_frames = [](attempt_id, const std::vector<std::byte>&, node_id) {},
       .cancel_attempt = [this](attempt_id id, node_id node) { cancelled.emplace_back(id, node); },
       .has_other_replica = [](node_id, std::string_view) { return true; },
       .can_move_stream = [this](node_id, identity node, const auto&) { return node == added_node; },
       .describe_attempt = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
  identity added_node;
};

}  // namespace

TEST_CASE("a stream accepts items and its final response only from its sender") {
  stream_fixture fixture;
  REQUIRE(fixture.send(10, node_id{8}));
  CHECK_FALSE(fixture.end(std::nullopt, node_id{8}));
  CHECK(fixture.reader->take() == nullptr);
  CHECK_FALSE(fixture.reader->is_finished());
  REQUIRE(fixture.send(10));
  CHECK(fixture.reader->take() != nullptr);
  CHECK(fixture.streams.has_streams_on(sender));
  CHECK(fixture.end());
  CHECK(fixture.reader->take() == nullptr);
  CHECK(fixture.reader->is_finished());
  CHECK(fixture.reader->failure() == nullptr);
  CHECK_FALSE(fixture.streams.has_streams_on(sender));
}

TEST_CASE("sending beyond the flow-control window is a protocol error") {
  stream_fixture fixture;
  while (fixture.send(60'000)) REQUIRE(fixture.fake_channel->commands.empty());
  std::size_t items = 0;
  while (fixture.reader->take() != nullptr) ++items;
  CHECK(items == 5);
  REQUIRE(fixture.fake_channel->commands.size() == 1);  // one credit grant, after half of the window was read
  fixture.streams.handle_command(fixture.fake_channel->commands.front());
  CHECK(fixture.credited_bytes == fixture.fake_channel->commands.front().credit);
  CHECK(fixture.send(60'000));
}

TEST_CASE("a stream reports only its first failure and only after the buffered items") {
  stream_fixture fixture;
  REQUIRE(fixture.send(10));
  fixture.streams.on_connection_lost(node_id{8}, "nothing of it", {});
  fixture.streams.on_connection_lost(sender, "cut", {});
  fixture.streams.fail_all("too late");
  CHECK(fixture.reader->take() != nullptr);
  CHECK(fixture.reader->failure() == nullptr);
  CHECK(fixture.reader->take() == nullptr);
  REQUIRE(fixture.reader->failure() != nullptr);
  CHECK(fixture.reader->failure()->code == code::unavailable);
  CHECK(fixture.reader->failure()->message == "the connection was lost: cut (after 1 item)");
  CHECK(fixture.reader->failure()->target == "news.Feed.watch");
  fixture.reader->cancel();
  CHECK(fixture.fake_channel->commands.empty());
}

TEST_CASE("a stream that exceeds its idle timeout fails and its attempt is cancelled") {
  stream_fixture fixture({}, rpc::method_traits::idle_duration(2));
  time_point now{};
  for (int i = 0; i < 8; ++i) {
    REQUIRE(fixture.send(10));
    fixture.streams.check(now += 1s);
  }
  fixture.streams.check(now += 1s);
  CHECK(fixture.cancelled.empty());
  fixture.streams.check(now += 1s);
  CHECK(fixture.cancelled.size() == 1);
  while (fixture.reader->take() != nullptr) {
  }
  REQUIRE(fixture.reader->failure() != nullptr);
  CHECK(fixture.reader->failure()->code == code::deadline_exceeded);
  CHECK(fixture.reader->failure()->message == "the stream received no item for 2 s (after 8 items)");
  stream_fixture other;
  other.streams.check(now);
  other.streams.check(now + 24h);
  CHECK(other.cancelled.empty());
}

TEST_CASE("the idle timeout is paused while the sender is blocked by a slow reader") {
  // Test with and without many other open streams, because they reduce a new stream's flow-control window.
  for (const std::size_t other_streams : {0, 5000}) {
    CAPTURE(other_streams);
    stream_fixture fixture({}, rpc::method_traits::idle_duration(1), other_streams);
    streaming::stream_window credit(streaming::stream_window::initial_size(other_streams));
    for (; credit.has_credit(); credit.consume(12'000)) REQUIRE(fixture.send(12'000));
    time_point now{};
    for (int i = 0; i < 100; ++i) fixture.streams.check(now += 1s);
    CHECK(fixture.cancelled.empty());
    while (fixture.reader->take() != nullptr) {
    }
    for (const auto& command : fixture.fake_channel->commands) fixture.streams.handle_command(command);
    fixture.streams.check(now += 900ms);
    CHECK(fixture.cancelled.empty());
    fixture.streams.check(now += 100ms);
    CHECK(fixture.cancelled.size() == 1);
  }
}

TEST_CASE("a periodic check is scheduled only while some stream has an idle timeout") {
  CHECK(stream_fixture().streams.next_check() == never);
  stream_fixture fixture({}, rpc::method_traits::idle_duration(1));
  CHECK(fixture.streams.next_check() != never);
  fixture.end();
  fixture.streams.check({});
  CHECK(fixture.streams.next_check() == never);
}

TEST_CASE("cancelling a reader cancels the sender's attempt and drops later items") {
  stream_fixture fixture;
  fixture.reader->cancel();
  REQUIRE(fixture.fake_channel->commands.size() == 1);
  for (int i = 0; i < 2; ++i) fixture.streams.handle_command(fixture.fake_channel->commands.front());
  CHECK(fixture.cancelled == std::vector<std::pair<attempt_id, node_id>>{{attempt, sender}});
  CHECK(fixture.send(10));
  CHECK_FALSE(fixture.end());
}

TEST_CASE("a stream that is lost before its first item is retried unless the method is non-idempotent") {
  for (const auto idempotency : {rpc::idempotency::none, rpc::idempotency::read_only}) {
    stream_fixture fixture({}, {}, 0, idempotency);
    fixture.streams.on_connection_lost(sender, "cut", {});
    CHECK(fixture.resumed_calls.size() == (idempotency == rpc::idempotency::none ? 0 : 1));
    CHECK((fixture.reader->take() == nullptr && fixture.reader->is_finished()) ==
          fixture.resumed_calls.empty());
  }
}

TEST_CASE(
    "a failed resumption is retried with backoff until the error is permanent or the attempts run out") {
  stream_fixture fixture({}, {}, 0, rpc::idempotency::read_only);
  fixture.streams.on_connection_lost(sender, "cut", {});
  REQUIRE(fixture.resumed_calls.size() == 1);
  CHECK(fixture.streams.resume_reason(*fixture.resumed_calls.back()) ==
        "call 1 from feed-1, after 0 items: the connection was lost: cut");
  CHECK_FALSE(fixture.streams.retry_resumption(*fixture.resumed_calls.back(), code::permission_denied, {}));
  while (fixture.streams.retry_resumption(*fixture.resumed_calls.back(), code::deadline_exceeded, {}))
    REQUIRE(fixture.resumed_calls.size() < 10);
  CHECK(fixture.delays == std::vector<duration>{0ms, 100ms, 200ms, 400ms});
  outgoing_call other;
  other.response_stream = std::make_shared<incoming_stream>(fixture.fake_channel);
  // `other` does not resume a stream.
  CHECK_FALSE(fixture.streams.retry_resumption(other, code::deadline_exceeded, {}));
}

TEST_CASE("a new replica gradually receives its share of the open streams") {
  const incoming_stream::resume_function resume_callback = [](capnp::AnyPointer::Builder,
                                                              capnp::AnyPointer::Reader) {};
  stream_fixture fixture(resume_callback);
  constexpr unsigned stream_count = 3'000;
  for (unsigned i = 2; i <= stream_count; ++i) {
    auto call = std::make_shared<outgoing_call>();
    call->init({.service = "news.Feed"}, "watch");
    call->response_stream = std::make_shared<incoming_stream>(fixture.fake_channel, resume_callback);
    fixture.streams.open(call, {i}, sender);
  }
  fixture.added_node = {node_id{8}, {1}};
  time_point now{1h};
  fixture.streams.on_replica_added("news.Other", fixture.added_node, 3, now);
  fixture.streams.on_replica_added("news.Feed", fixture.added_node, 3, now);
  fixture.streams.check(now);
  CHECK(fixture.resumed_calls.size() < 20);
  fixture.streams.check(now + 15s);
  CHECK(fixture.resumed_calls.size() == doctest::Approx(stream_count / 6.).epsilon(.2));
  fixture.streams.check(now + 30s);
  CHECK(fixture.resumed_calls.size() == doctest::Approx(stream_count / 3.).epsilon(.1));
  CHECK(fixture.cancelled.size() == fixture.resumed_calls.size());
  for (const auto& call : fixture.resumed_calls) REQUIRE(call->spec.pinned_node == fixture.added_node.node);

  // If the new replica rejects a stream for any reason, the stream is retried on any replica.
  const auto rejected_call = fixture.resumed_calls[0];
  CHECK(fixture.streams.retry_resumption(*rejected_call, code::permission_denied, now));
  CHECK_FALSE(fixture.resumed_calls.back()->spec.pinned_node);
  // If a stream moves to the new replica and then loses its connection, it may resume on any replica.
  const auto accepted_call = fixture.resumed_calls[1];
  fixture.streams.open(accepted_call, {stream_count + 1}, fixture.added_node.node);
  fixture.streams.on_connection_lost(fixture.added_node.node, "cut", now);
  CHECK_FALSE(fixture.resumed_calls.back()->spec.pinned_node);
}

TEST_CASE("a stream is not moved if its target replica has left in the meantime") {
  stream_fixture fixture([](capnp::AnyPointer::Builder, capnp::AnyPointer::Reader) {});
  fixture.streams.on_replica_added("news.Feed", {node_id{8}, {1}}, 1, {});
  fixture.streams.check(time_point{} + 1h);
  CHECK(fixture.resumed_calls.empty());
  CHECK(fixture.send(10));
}

namespace {

/// Prepares the call that resumes a stream, by copying the last item's sequence number into its parameters.
/// `Identity` is used only because it is an existing struct with an integer field.
void resume_after_item(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item) {
  params.initAs<wire::idl::Identity>().setNode(item.getAs<wire::idl::Identity>().getNode());
}

/// Simulates one stream under random connection losses, drains and rebalancing. Each replica sends
/// consecutive numbers, starting after the position in the call's parameters.
class stream_simulation {
 public:
  explicit stream_simulation(std::uint64_t seed) : random_(seed) {
    call_->init({.service = "news.Feed"}, "watch");
    call_->response_stream = reader_;
    accept_call(call_);
  }

  void step() {
    switch (random_.below(13)) {
      case 0:
        return streams_.on_connection_lost(random_node(), "cut", now_);
      case 1:
        return streams_.move_away_from(random_node());
      case 2:
        return accept_resumed_call();
      case 3:
        if (const auto chosen = random_sender(); chosen != senders_.end()) abandon_stream(chosen);
        return;
      case 4:
        streams_.on_replica_added("news.Feed", {random_node(), {}}, 1, now_);
        return streams_.check(now_ += 30s);
      case 5:
      case 6:
        return read();
      default:
        if (const auto chosen = random_sender(); chosen != senders_.end()) send(chosen);
    }
  }
  /// Stops injecting faults, accepts all pending resumptions, and delivers five more items from each sender.
  void settle() {
    while (!resumed_calls_.empty()) accept_resumed_call();
    for (int i = 0; i < 5; ++i) {
      for (auto entry = senders_.begin(); entry != senders_.end(); ++entry) send(entry);
      read();
    }
  }
  std::uint64_t items_read() const { return items_read_; }
  bool is_finished() const { return reader_->is_finished(); }

 private:
  struct replica {
    node_id node;
    std::uint64_t last_item;
  };
  using senders = std::map<std::uint64_t, replica>;

  node_id random_node() { return {1 + random_.below(3)}; }
  senders::iterator random_sender() {
    return senders_.empty()
               ? senders_.end()
               : std::next(senders_.begin(), random_.below(static_cast<std::uint32_t>(senders_.size())));
  }
  void accept_call(const call_ptr& call) {
    const auto node = random_node();
    const auto position = call->params().asReader().getAs<wire::idl::Identity>().getNode();
    senders_[++last_attempt_] = {node, position};
    streams_.open(call, {last_attempt_}, node);
  }
  void accept_resumed_call() {
    if (resumed_calls_.empty()) return;
    const auto call = resumed_calls_.back();
    resumed_calls_.pop_back();
    accept_call(call);
  }
  void send(senders::iterator entry) {
    wire::item_envelope item(attempt_id{entry->first});
    item.content().initAs<wire::idl::Identity>().setNode(++entry->second.last_item);
    REQUIRE(
        streams_.on_message(entry->second.node, wire::open(wire::copy_to_frame(item.message()), {}).value()));
  }
  void abandon_stream(senders::iterator entry) {
    const wire::failure failure{
        .code = code::unavailable, .outcome = rpc::attempt_outcome::lost, .message = "it stops"};
    wire::message_ptr message;
    streams_.on_final_response(entry->second.node,
                               {.attempt = {entry->first}, .load = {}, .failed = failure, .results = {}},
                               message, now_);
    senders_.erase(entry);
  }
  void read() {
    now_ += 20s;  // Let the resume backoff reset, so that repeated losses do not make the stream fail.
    while (const auto item = reader_->take())
      REQUIRE(wire::read_item(*item).value().content.getAs<wire::idl::Identity>().getNode() == ++items_read_);
  }

  random_source random_;
  time_point now_{};
  std::shared_ptr<recording_channel> channel_ = std::make_shared<recording_channel>();
  std::shared_ptr<incoming_stream> reader_ = std::make_shared<incoming_stream>(channel_, resume_after_item);
  call_ptr call_ = std::make_shared<outgoing_call>();
  std::vector<call_ptr> resumed_calls_;
  senders senders_;
  std::uint64_t last_attempt_ = 0;
  std::uint64_t items_read_ = 0;
  open_streams streams_{
      {.start_call = [this](call_ptr resumed, duration) { resumed_calls_.push_back(std::move(resumed)); },
       .send_credit = [](wire::credit, node_id) {},
       .send_frames = [](attempt_id, const std::vector<std::byte>&, node_id) {},
       .cancel_attempt = [](attempt_id, node_id) {},
       .has_other_replica = [](node_id, std::string_view) { return true; },
       .can_move_stream = [](node_id, identity, const auto&) { return true; },
       .describe_attempt = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
};

}  // namespace

TEST_CASE("a stream delivers each item exactly once and in order despite random replica failures" *
          doctest::test_suite("slow")) {
  for (std::uint64_t seed = 1; seed <= 10'000; ++seed) {
    CAPTURE(seed);
    stream_simulation fixture(seed);
    for (int i = 0; i < 60; ++i) fixture.step();
    fixture.settle();
    if (!fixture.is_finished()) CHECK(fixture.items_read() >= 5);
  }
}
