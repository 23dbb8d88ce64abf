// The streams that a node reads: what comes of them, from whom, and how they end.
#include "router/open_streams.hpp"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/wire/stream.hpp>

using namespace troupe;
using namespace troupe::router;

namespace {

constexpr node_id sender{7};
constexpr attempt_id attempt{1};

class heard_words final : public channel {
 public:
  void submit(call_ptr) override {}
  void withdraw(call_ptr) override {}
  void after(duration, std::shared_ptr<runtime::run_queue>, std::function<void()>) override {}
  void tell(stream_word what) override { words.push_back(what); }
  bool on_event_loop() const override { return false; }
  bool is_in_this_process() const override { return true; }

  std::vector<stream_word> words;
};

/// One stream that has begun.
struct begun {
  explicit begun(const incoming_stream::resumption& resume = {}, rpc::method_traits::idle_duration idle = {},
                 std::size_t other_streams = 0, rpc::idempotency idempotency = rpc::idempotency::none)
      : reader(std::make_shared<incoming_stream>(port, resume)) {
    call->traits.stream_idle_timeout = idle;
    call->traits.idempotency = idempotency;
    call->init({.service = "news.Feed"}, "watch");
    call->items = reader;
    reader->first_credit(other_streams);
    streams.open(call, attempt, sender);
  }
  result<void> send(std::size_t bytes, node_id from = sender) {
    wire::item_envelope item(attempt);
    item.content().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
    return streams.take(from, wire::open(wire::copy_to_frame(item.message()), {}).value());
  }
  bool end(std::optional<wire::failure> why = std::nullopt, node_id from = sender) {
    wire::message_ptr whole;
    return streams.end(from, {.attempt = attempt, .load = {}, .failed = why, .results = {}}, whole, {});
  }

  std::shared_ptr<heard_words> port = std::make_shared<heard_words>();
  std::shared_ptr<incoming_stream> reader;
  call_ptr call = std::make_shared<outgoing_call>();
  std::vector<call_ptr> again;
  std::vector<duration> waits;
  std::size_t credited = 0;
  std::vector<std::pair<attempt_id, node_id>> withdrawn;
  open_streams streams{
      {.call =
           [this](call_ptr what, duration wait) {
             again.push_back(std::move(what));
             waits.push_back(wait);
           },
       .credit = [this](wire::credit what, node_id) { credited += what.bytes; },
       .send = [](attempt_id, const std::vector<std::byte>&, node_id) {},
       .withdraw = [this](attempt_id which, node_id at) { withdrawn.emplace_back(which, at); },
       .is_served_beside = [](node_id, std::string_view) { return true; },
       .is_served_by = [this](identity node, std::string_view) { return node == added; },
       .name_of = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
  identity added;
};

}  // namespace

TEST_CASE("a stream is its sender's alone") {
  begun it;
  REQUIRE(it.send(10, node_id{8}));
  CHECK_FALSE(it.end(std::nullopt, node_id{8}));
  CHECK(it.reader->take() == nullptr);
  CHECK_FALSE(it.reader->is_over());
  REQUIRE(it.send(10));
  CHECK(it.reader->take() != nullptr);
  CHECK(it.streams.is_any_from(sender));
  CHECK(it.end());
  CHECK(it.reader->take() == nullptr);
  CHECK(it.reader->is_over());
  CHECK(it.reader->problem() == nullptr);
  CHECK_FALSE(it.streams.is_any_from(sender));
}

TEST_CASE("who sends more than its reader has room for breaks the protocol") {
  begun it;
  while (it.send(60'000)) REQUIRE(it.port->words.empty());
  std::size_t items = 0;
  while (it.reader->take() != nullptr) ++items;
  CHECK(items == 5);
  REQUIRE(it.port->words.size() == 1);  // for more than half of the window
  it.streams.hear(it.port->words.front());
  CHECK(it.credited == it.port->words.front().credit);
  CHECK(it.send(60'000));
}

TEST_CASE("how a stream broke is told once, behind what came before") {
  begun it;
  REQUIRE(it.send(10));
  it.streams.lose(node_id{8}, "nothing of it", {});
  it.streams.lose(sender, "cut", {});
  it.streams.end_all("too late");
  CHECK(it.reader->take() != nullptr);
  CHECK(it.reader->problem() == nullptr);
  CHECK(it.reader->take() == nullptr);
  REQUIRE(it.reader->problem() != nullptr);
  CHECK(it.reader->problem()->code == code::unavailable);
  CHECK(it.reader->problem()->message == "its link was lost: cut (after 1 item)");
  CHECK(it.reader->problem()->target == "news.Feed.watch");
  it.reader->leave();
  CHECK(it.port->words.empty());
}

TEST_CASE("a stream that is quiet for longer than it may be is lost, and its sender told") {
  begun it({}, rpc::method_traits::idle_duration(2));
  time_point now{};
  for (int i = 0; i < 8; ++i) {
    REQUIRE(it.send(10));
    it.streams.check(now += 1s);
  }
  it.streams.check(now += 1s);
  CHECK(it.withdrawn.empty());
  it.streams.check(now += 1s);
  CHECK(it.withdrawn.size() == 1);
  while (it.reader->take() != nullptr) {
  }
  REQUIRE(it.reader->problem() != nullptr);
  CHECK(it.reader->problem()->code == code::deadline_exceeded);
  CHECK(it.reader->problem()->message == "no item came for 2 s (after 8 items)");
  begun other;
  other.streams.check(now);
  other.streams.check(now + 24h);
  CHECK(other.withdrawn.empty());
}

TEST_CASE("the idle time does not run while the sender waits for a slow reader") {
  // With many open streams, a new stream starts with a smaller window.
  for (const std::size_t other_streams : {0, 5000}) {
    CAPTURE(other_streams);
    begun fixture({}, rpc::method_traits::idle_duration(1), other_streams);
    streaming::stream_window credit(streaming::stream_window::beside(other_streams));
    for (; credit.is_open(); credit.sent(12'000)) REQUIRE(fixture.send(12'000));
    time_point now{};
    for (int i = 0; i < 100; ++i) fixture.streams.check(now += 1s);
    CHECK(fixture.withdrawn.empty());
    while (fixture.reader->take() != nullptr) {
    }
    for (const auto& word : fixture.port->words) fixture.streams.hear(word);
    fixture.streams.check(now += 900ms);
    CHECK(fixture.withdrawn.empty());
    fixture.streams.check(now += 100ms);
    CHECK(fixture.withdrawn.size() == 1);
  }
}

TEST_CASE("streams ask for a periodic check only while one of them has an idle timeout") {
  CHECK(begun().streams.next_check() == never);
  begun fixture({}, rpc::method_traits::idle_duration(1));
  CHECK(fixture.streams.next_check() != never);
  fixture.end();
  fixture.streams.check({});
  CHECK(fixture.streams.next_check() == never);
}

TEST_CASE("a reader that leaves is told to the sender, and what still comes is dropped") {
  begun it;
  it.reader->leave();
  REQUIRE(it.port->words.size() == 1);
  for (int i = 0; i < 2; ++i) it.streams.hear(it.port->words.front());
  CHECK(it.withdrawn == std::vector<std::pair<attempt_id, node_id>>{{attempt, sender}});
  CHECK(it.send(10));
  CHECK_FALSE(it.end());
}

TEST_CASE("a stream of which nothing has come is asked for again, where the method is safe") {
  for (const auto idempotency : {rpc::idempotency::none, rpc::idempotency::read_only}) {
    begun it({}, {}, 0, idempotency);
    it.streams.lose(sender, "cut", {});
    CHECK(it.again.size() == (idempotency == rpc::idempotency::none ? 0 : 1));
    CHECK((it.reader->take() == nullptr && it.reader->is_over()) == it.again.empty());
  }
}

TEST_CASE("a call that should go on with a stream is made once more, until that is of no use") {
  begun it({}, {}, 0, rpc::idempotency::read_only);
  it.streams.lose(sender, "cut", {});
  REQUIRE(it.again.size() == 1);
  CHECK(it.streams.resume_reason(*it.again.back()) ==
        "call 1 from feed-1, behind 0 items: its link was lost: cut");
  CHECK_FALSE(it.streams.try_again(*it.again.back(), code::permission_denied, {}));
  while (it.streams.try_again(*it.again.back(), code::deadline_exceeded, {})) REQUIRE(it.again.size() < 10);
  CHECK(it.waits == std::vector<duration>{0ms, 100ms, 200ms, 400ms});
  outgoing_call other;
  other.items = std::make_shared<incoming_stream>(it.port);
  CHECK_FALSE(it.streams.try_again(other, code::deadline_exceeded, {}));  // its first call
}

TEST_CASE("a replica that is added gets its share of the streams, little by little") {
  const incoming_stream::resumption resumes = [](capnp::AnyPointer::Builder, capnp::AnyPointer::Reader) {};
  begun it(resumes);
  constexpr unsigned many = 3'000;
  for (unsigned i = 2; i <= many; ++i) {
    auto call = std::make_shared<outgoing_call>();
    call->init({.service = "news.Feed"}, "watch");
    call->items = std::make_shared<incoming_stream>(it.port, resumes);
    it.streams.open(call, {i}, sender);
  }
  it.added = {node_id{8}, {1}};
  time_point now{1h};
  it.streams.spread("news.Other", it.added, 3, now);
  it.streams.spread("news.Feed", it.added, 3, now);
  it.streams.check(now);
  CHECK(it.again.size() < 20);
  it.streams.check(now + 15s);
  CHECK(it.again.size() == doctest::Approx(many / 6.).epsilon(.2));
  it.streams.check(now + 30s);
  CHECK(it.again.size() == doctest::Approx(many / 3.).epsilon(.1));
  CHECK(it.withdrawn.size() == it.again.size());
  for (const auto& call : it.again) REQUIRE(call->only == it.added.node);

  const auto refused = it.again[0];  // by the new one, whatever for: others may have it
  CHECK(it.streams.try_again(*refused, code::permission_denied, now));
  CHECK_FALSE(it.again.back()->only);
  const auto taken = it.again[1];  // and later it may go anywhere, too
  it.streams.open(taken, {many + 1}, it.added.node);
  it.streams.lose(it.added.node, "cut", now);
  CHECK_FALSE(it.again.back()->only);
}

TEST_CASE("a stream stays where the replica that was to have it is gone before") {
  begun it([](capnp::AnyPointer::Builder, capnp::AnyPointer::Reader) {});
  it.streams.spread("news.Feed", {node_id{8}, {1}}, 1, {});
  it.streams.check(time_point{} + 1h);
  CHECK(it.again.empty());
  CHECK(it.send(10));
}

namespace {

/// The position is the item itself, an integer in a struct of any kind that has one.
void ask_behind(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item) {
  params.initAs<wire::idl::Identity>().setNode(item.getAs<wire::idl::Identity>().getNode());
}

/// Replicas that count, behind whatever they are asked for, and a fate that chance has in hand.
class world {
 public:
  explicit world(std::uint64_t seed) : random_(seed) {
    call_->init({.service = "news.Feed"}, "watch");
    call_->items = reader_;
    answer(call_);
  }

  void step() {
    switch (random_.below(13)) {
      case 0:
        return streams_.lose(any_node(), "cut", now_);
      case 1:
        return streams_.avoid(any_node());
      case 2:
        return answer_again();
      case 3:
        if (const auto which = any_sender(); which != senders_.end()) give_up(which);
        return;
      case 4:
        streams_.spread("news.Feed", {any_node(), {}}, 1, now_);
        return streams_.check(now_ += 30s);
      case 5:
      case 6:
        return read();
      default:
        if (const auto which = any_sender(); which != senders_.end()) send(which);
    }
  }
  /// All that is under way arrives, and nothing happens any more.
  void settle() {
    while (!again_.empty()) answer_again();
    for (int i = 0; i < 5; ++i) {
      for (auto each = senders_.begin(); each != senders_.end(); ++each) send(each);
      read();
    }
  }
  std::uint64_t read_so_far() const { return read_; }
  bool is_over() const { return reader_->is_over(); }

 private:
  struct replica {
    node_id node;
    std::uint64_t last;
  };
  using senders = std::map<std::uint64_t, replica>;

  node_id any_node() { return {1 + random_.below(3)}; }
  senders::iterator any_sender() {
    return senders_.empty()
               ? senders_.end()
               : std::next(senders_.begin(), random_.below(static_cast<std::uint32_t>(senders_.size())));
  }
  void answer(const call_ptr& call) {
    const auto node = any_node();
    const auto after = call->params().asReader().getAs<wire::idl::Identity>().getNode();
    senders_[++last_attempt_] = {node, after};
    streams_.open(call, {last_attempt_}, node);
  }
  void answer_again() {
    if (again_.empty()) return;
    const auto call = again_.back();
    again_.pop_back();
    answer(call);
  }
  void send(senders::iterator from) {
    wire::item_envelope item(attempt_id{from->first});
    item.content().initAs<wire::idl::Identity>().setNode(++from->second.last);
    REQUIRE(streams_.take(from->second.node, wire::open(wire::copy_to_frame(item.message()), {}).value()));
  }
  void give_up(senders::iterator from) {
    const wire::failure why{.code = code::unavailable, .how = wire::ending::abandoned, .text = "it stops"};
    wire::message_ptr whole;
    streams_.end(from->second.node, {.attempt = {from->first}, .load = {}, .failed = why, .results = {}},
                 whole, now_);
    senders_.erase(from);
  }
  void read() {
    now_ += 20s;  // nothing that is lost now is so for the item's sake
    while (const auto item = reader_->take())
      REQUIRE(wire::read_item(*item)->content.getAs<wire::idl::Identity>().getNode() == ++read_);
  }

  random_source random_;
  time_point now_{};
  std::shared_ptr<heard_words> port_ = std::make_shared<heard_words>();
  std::shared_ptr<incoming_stream> reader_ = std::make_shared<incoming_stream>(port_, ask_behind);
  call_ptr call_ = std::make_shared<outgoing_call>();
  std::vector<call_ptr> again_;
  senders senders_;
  std::uint64_t last_attempt_ = 0;
  std::uint64_t read_ = 0;
  open_streams streams_{{.call = [this](call_ptr what, duration) { again_.push_back(std::move(what)); },
                         .credit = [](wire::credit, node_id) {},
                         .send = [](attempt_id, const std::vector<std::byte>&, node_id) {},
                         .withdraw = [](attempt_id, node_id) {},
                         .is_served_beside = [](node_id, std::string_view) { return true; },
                         .is_served_by = [](identity, std::string_view) { return true; },
                         .name_of = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
};

}  // namespace

TEST_CASE("whatever becomes of its replicas, a stream gives each item once, in order") {
  for (std::uint64_t seed = 1; seed <= 10'000; ++seed) {
    CAPTURE(seed);
    world it(seed);
    for (int i = 0; i < 60; ++i) it.step();
    it.settle();
    if (!it.is_over()) CHECK(it.read_so_far() >= 5);
  }
}
