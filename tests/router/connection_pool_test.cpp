// The links that a node makes, against a replica that says what a test has it say; time is the test's own.
#include "router/connection_pool.hpp"

#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>

#include <troupe/detail/wire/call.hpp>

#include "net/listener.hpp"
#include "net/loop_fixture.hpp"
#include "runtime/clock.hpp"
#include "runtime/environment_fixture.hpp"
#include "wire/chunk_offers.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::router {

using router::node_status;

/// What the router would be told.
struct router_witness : connection_pool::listener, connection_pool::attempt_owner {
  void on_node_change(const router::node_view& now_known, time_point) override { views.push_back(now_known); }
  void on_link_up(node_id to, wire::feature_set agreed, time_point) override { up.emplace_back(to, agreed); }
  void on_link_down(node_id, const std::string& why, time_point) override { down.push_back(why); }
  void on_congestion(node_id, net::connection::owner::congestion, time_point) override {}
  void on_heard(node_id, time_point) override {}
  result<void> on_reply(node_id, wire::message_ptr reply, time_point) override {
    replies.push_back(wire::read_reply(*reply).value().attempt.value);
    return {};
  }
  result<void> on_stream(node_id, wire::message_ptr) override { return {}; }
  bool on_partial_message(node_id, attempt_id, std::size_t, time_point) override { return true; }
  void on_load(node_id, const wire::load_answer& said, time_point) override {
    loads.emplace_back(said.service);
  }
  void on_silence(node_id from, time_point) override { silent.push_back(from); }
  std::vector<attempt_id> attempts_on(node_id) const override { return {}; }
  bool is_in_flight(attempt_id, node_id) const override { return attempts_are_in_flight; }
  void on_link_replaced(const std::set<attempt_id>&, duration, time_point) override {}
  void on_attempts_lost(node_id, const std::set<attempt_id>&, const std::string&, time_point) override {}
  void on_batch_end(time_point) override {}

  std::vector<router::node_view> views;
  std::vector<std::pair<node_id, wire::feature_set>> up;
  std::vector<std::string> down;
  std::vector<std::uint64_t> replies;
  std::vector<std::string> loads;
  std::vector<node_id> silent;
  bool attempts_are_in_flight = false;
};

constexpr node_id replica{7};

/// An egress, and a replica at a port of its own that answers hellos by `welcome`.
class egress_fixture {
 public:
  egress_fixture() {
    auto sockets = net::listen_on(*parse_endpoint("127.0.0.1:0"));
    REQUIRE(sockets);
    address = sockets->bound;
    where.on_loop([&] {
      door = std::make_unique<net::listener>(
          where.loop(), std::move(sockets->tcp),
          [this](net::owned_fd fd, endpoint from) {
            accepted = shared.connector.adopt(std::move(fd), from, heard);
            accepted->start();
          },
          [] {});
      door->start();
    });
    heard.on_each = [this](net::connection& which) {
      if (heard.received.size() > 1) return;
      const auto read = wire::open(heard.received.front(), wire::frame_limits{});
      hello = *wire::read_hello(**read);
      if (welcomes) which.send(wire::control_frame_builder(welcome), net::connection::when_full::append);
    };
  }
  ~egress_fixture() {
    where.on_loop([&] {
      links.close_all("the test is over");
      door->stop();
      if (accepted) {
        accepted->close("the test is over");
        where.loop().dispose(std::move(accepted));
      }
      where.loop().dispose(std::move(door));
    });
    where.on_loop([] {});
  }

  void learn(node_status status = node_status::serving) {
    where.on_loop([&] {
      links.learn({.view = {.self = {replica, {1}}, .name = "pay-2", .status = status}, .address = address},
                  now);
    });
  }
  void dial() {
    where.on_loop([&] { links.dial(replica, now); });
  }
  void connect() {
    learn();
    dial();
    REQUIRE(where.eventually([&] { return !told.up.empty(); }));
  }
  void say(capnp::MessageBuilder& what) {
    where.on_loop([&] { accepted->send(what, net::connection::when_full::append); });
  }
  /// Sends raw bytes from the replica, and waits until the egress has read them or closed the link.
  void send_bytes(std::span<const std::byte> bytes) {
    const auto before = where.on_loop([&] { return links.find(replica)->connection->received_bytes(); });
    const auto target = before + bytes.size();
    REQUIRE(where.eventually([&] {
      const auto link = links.find(replica);
      if (!link) return true;
      const auto sent = ::send(accepted->fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent > 0) bytes = bytes.subspan(static_cast<std::size_t>(sent));
      return link->connection->received_bytes() >= target;
    }));
  }
  bool is_open() {
    return where.on_loop([&] { return links.find(replica).has_value(); });
  }
  void check_at(time_point at) {
    where.on_loop([&] { links.check(at); });
  }
  std::string reason() {
    REQUIRE(where.eventually([&] { return !told.down.empty(); }));
    return told.down.back();
  }

  net::loop_fixture where;
  runtime::node_context shared = troupe::test::environment_of(where.engine(), "shop-1");
  endpoint address;
  std::unique_ptr<net::listener> door;
  net::link_witness heard;
  std::unique_ptr<net::connection> accepted;
  wire::hello hello;
  bool welcomes = true;
  wire::welcome welcome{.from = {replica, {1}}, .name = "pay-2"};
  time_point now = runtime::now();
  router_witness told;
  connection_pool links{shared, told, told};
};

TEST_CASE("a node that says welcome may be sent to, with what both sides speak") {
  egress_fixture it;
  it.welcome.features = wire::feature_set::all().without(wire::feature::redirects);
  it.learn();
  CHECK_FALSE(it.is_open());
  it.connect();
  CHECK(it.hello.name == "shop-1");
  CHECK(it.told.up.front().first == replica);
  CHECK_FALSE(it.told.up.front().second.has(wire::feature::redirects));
  CHECK(it.told.up.front().second.has(wire::feature::load_queries));
  CHECK(it.is_open());
  it.dial();  // the one that is there is up at once
  CHECK(it.told.up.size() == 2);
  CHECK(it.told.down.empty());
}

TEST_CASE("whoever else answers at the address of a node is not taken for it") {
  egress_fixture it;
  it.welcome = {.from = {{8}, {1}}, .name = "pay-9"};
  it.learn();
  it.dial();
  CHECK(it.reason() == "another node, pay-9, answers at " + to_string(it.address));
  CHECK_FALSE(it.is_open());
}

TEST_CASE("why there is no link is said at once") {
  egress_fixture it;
  SUBCASE("the node's address is not known") {
    it.dial();
    CHECK(it.reason() == "its address is not known");
  }
  SUBCASE("nobody listens there") {
    it.where.on_loop([&] { ::shutdown(it.door->fd(), SHUT_RDWR); });
    it.learn();
    it.dial();
    CHECK(it.reason() == "Connection refused");
  }
  SUBCASE("the peer refuses the hello") {
    it.welcomes = false;
    it.learn();
    it.dial();
    REQUIRE(it.where.eventually([&] { return !it.heard.received.empty(); }));
    wire::control_frame_builder refusal(wire::refusal{{code::permission_denied, "this is another cluster"}});
    it.say(refusal);
    CHECK(it.reason().find("refused: this is another cluster") == 0);
  }
  SUBCASE("there is no welcome in time") {
    it.welcomes = false;
    it.learn();
    it.dial();
    it.check_at(it.now + 1900ms);
    CHECK(it.told.down.empty());
    it.check_at(it.now + 2s);
    CHECK(it.reason() == "it did not answer in time");
  }
}

TEST_CASE("a node that has moved or gone loses its link, and the router knows why it was closed before") {
  egress_fixture it;
  it.connect();
  SUBCASE("moved") {
    it.address = *parse_endpoint("127.0.0.1:1");
    it.learn();
    CHECK(it.reason() == "the node has moved");
    CHECK(it.links.label_of(replica).address == "127.0.0.1:1");
  }
  SUBCASE("gone") {
    it.learn(node_status::gone);
    CHECK(it.reason() == "the node is gone");
    CHECK(it.told.views.back().status == node_status::gone);
    CHECK(it.links.label_of(replica).name == to_hex(7));
  }
}

TEST_CASE("the last answers of a node that has drained are read, though it is known to have left") {
  egress_fixture it;
  it.connect();
  it.learn(node_status::draining);
  it.learn(node_status::gone);
  wire::control_frame_builder farewell(wire::go_away{"it is stopping"});
  it.say(farewell);
  wire::reply_envelope reply;
  reply.answers({42});
  it.say(reply.message());
  REQUIRE(it.where.eventually([&] { return !it.told.replies.empty(); }));
  CHECK(it.told.views.back().status == node_status::gone);
  it.where.on_loop([&] {
    it.accepted->close("it stops");
    it.where.loop().dispose(std::move(it.accepted));
  });
  CHECK(it.reason() == "the peer closed the connection");
  it.check_at(it.now + 1s);
  CHECK(it.links.label_of(replica).name == to_hex(7));
}

TEST_CASE("what a replica says is told by its kind, and what only callers say ends the link") {
  egress_fixture it;
  it.connect();
  wire::reply_envelope reply;
  reply.answers({42});
  it.say(reply.message());
  wire::control_frame_builder load(wire::load_answer{.service = "pay.Payment", .load = {}});
  it.say(load);
  wire::control_frame_builder farewell(wire::go_away{"new kernel"});
  it.say(farewell);
  REQUIRE(it.where.eventually([&] { return it.told.views.size() == 2; }));
  CHECK(it.told.replies == std::vector<std::uint64_t>{42});
  CHECK(it.told.loads == std::vector<std::string>{"pay.Payment"});
  CHECK(it.told.views.back().status == node_status::draining);
  wire::control_frame_builder nonsense(wire::cancel{{42}});
  it.say(nonsense);
  CHECK(it.reason() == "a frame that only the calling side may send");
}

TEST_CASE("a link on which nothing is heard gets a ping, is told to be silent, and is given up") {
  egress_fixture it;
  std::vector<identity> alive;
  it.where.on_loop([&] { it.links.report_life([&](const std::vector<identity>& heard) { alive = heard; }); });
  it.connect();
  it.check_at(runtime::now());
  wire::control_frame_builder load(wire::load_answer{.service = "pay.Payment", .load = {}});
  it.say(load);
  REQUIRE(it.where.eventually([&] { return it.told.loads.size() == 1; }));
  auto at = runtime::now();
  const auto pass = [&](duration wait) {
    const auto until = at + wait;
    while (at < until) it.check_at(at += 50ms);
  };
  pass(50ms);
  CHECK(alive == std::vector{it.welcome.from});
  pass(350ms);
  REQUIRE(it.where.eventually([&] { return it.heard.received.size() == 2; }));
  pass(150ms);
  CHECK(it.told.silent.empty());
  pass(200ms);
  CHECK(it.told.silent == std::vector<node_id>{replica});
  pass(5s);
  CHECK(it.told.silent.size() == 1);
  CHECK(it.is_open());
  pass(10s);
  CHECK(it.reason() == "it has been silent for too long");
}

TEST_CASE("a stalled partial reply is discarded once its attempt has ended, and not before") {
  for (const bool in_flight : {true, false}) {
    CAPTURE(in_flight);
    egress_fixture it;
    it.told.attempts_are_in_flight = in_flight;
    it.connect();
    wire::reply_envelope large, small;
    large.answers({1});
    large.results().initAs<capnp::Data>(300'000);
    small.answers({2});
    wire::chunk_writer writer;
    writer.add(large.message(), nullptr, 1);
    std::vector<std::byte> bytes;
    while (!writer.empty()) wire::test::append_next(writer, bytes);
    wire::append_frame(bytes, small.message());
    it.send_bytes(std::span(bytes).first(200'000));
    it.check_at(runtime::now());
    it.send_bytes(std::span(bytes).subspan(200'000));
    const auto expected = in_flight ? std::vector<std::uint64_t>{1, 2} : std::vector<std::uint64_t>{2};
    CHECK(it.told.replies == expected);
  }
}

TEST_CASE("partial messages close the link only if they exceed what a correct sender has in progress") {
  constexpr std::uint32_t message_words = 64u << 10, chunk_words = 8000;
  egress_fixture it;
  it.shared.links.frames.max_message_size = message_words * sizeof(capnp::word);
  it.connect();
  const auto send_most_of = [&](std::uint32_t number) {
    std::vector<std::uint32_t> chunk{chunk_words + 1, wire::chunk_magic, number, message_words};
    chunk.resize(chunk.size() + std::size_t{2} * chunk_words);
    for (int i = 0; i < 8 && it.is_open(); ++i) it.send_bytes(std::as_bytes(std::span(chunk)));
  };
  send_most_of(1);
  send_most_of(2);
  CHECK(it.is_open());
  send_most_of(3);
  CHECK(it.reason().starts_with("the peer's incomplete messages exceed"));
}

TEST_CASE("a process that did not run itself blames nobody for the silence") {
  egress_fixture it;
  it.connect();
  const auto at = runtime::now();
  it.check_at(at + 50ms);
  it.check_at(at + 30s);
  it.check_at(at + 30s + 50ms);
  CHECK(it.told.silent.empty());
  CHECK(it.is_open());
}

}  // namespace troupe::router
