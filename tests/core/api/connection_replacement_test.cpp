// Tests that calls and streams survive when their connection is replaced, either at its maximum age or before
// a certificate expires. Also tests streams that are still opening when they need to move.
#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulation.hpp>

#include "core/api/lab.hpp"
#include "core/node/test_pki.hpp"
#include "feed.troupe.hpp"
#include "store.troupe.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct endless_feed_counts {
  std::atomic<int> resumable_starts{0};
  std::atomic<int> closed_by_reader{0};
};

/// A service that streams 1, 2, 3 and so on without end. A `follow` stream can be resumed on a new
/// connection, but a `count` stream cannot.
class endless_feed final : public feed::FeedService {
 public:
  explicit endless_feed(std::shared_ptr<endless_feed_counts> counts) : counts_(std::move(counts)) {}

  task<> count(context&, std::uint64_t, std::uint32_t, sink<feed::Number, std::uint64_t> numbers) override {
    try {
      // Large items exhaust the flow-control window.
      for (feed::Number number{.value = 1, .bytes = byte_vector(50'000)};; ++number.value)
        co_await numbers.send(number);
    } catch (const application_error&) {
      ++counts_->closed_by_reader;
      throw;
    }
  }

  task<> follow(context& ctx, std::uint64_t, std::uint64_t after, sink<feed::Number> numbers) override {
    ++counts_->resumable_starts;
    for (feed::Number number{.value = after + 1};; ++number.value) {
      co_await numbers.send(number);
      co_await ctx.sleep(1ms);
    }
  }

 private:
  std::shared_ptr<endless_feed_counts> counts_;
};

class byte_counter final : public store::StoreService {
  task<std::uint64_t> append(context&, source<byte_vector> parts) override {
    std::uint64_t bytes = 0;
    while (const auto part = co_await parts.next()) bytes += part->size();
    co_return bytes;
  }
};

/// A server and a client, with two open streams from the server: one resumable and one not.
struct streaming_pair {
  streaming_pair(node_options server_options, node_options client_options)
      : server(std::move(server_options)),
        client(host_services(std::move(client_options))),
        resumable(wait_for_feed().follow(0, 0).result().wait()),
        non_resumable(client.client<feed::Feed>().count(0, 0).result().wait()) {}

  /// Starts the test services on `server`. Returns the client's `options`, modified so that the client joins
  /// that server.
  node_options host_services(node_options options) {
    server.host<endless_feed>({}, counts);
    server.host<byte_counter>();
    server.mark_ready();
    options.join = {lab::address_of(server)};
    return options;
  }
  troupe::client<feed::Feed> wait_for_feed() const {
    REQUIRE(eventually([this] {
      return lab::known_replica_count(client, "feed.Feed") == 1 &&
             lab::known_replica_count(client, "store.Store") == 1;
    }));
    return client.client<feed::Feed>();
  }
  /// Reads the next item and checks that none is missing or repeated.
  template <class Stream>
  static void read_next(Stream& stream, std::uint64_t& last) {
    const auto number = stream.next().wait();
    REQUIRE(number);
    REQUIRE(number->value == ++last);
  }
  void read_resumable() { read_next(resumable, last_resumable); }
  /// Reads the next item of the non-resumable stream. Returns the error message if the stream has failed, or
  /// an empty string otherwise.
  std::string read_non_resumable() {
    try {
      read_next(non_resumable, last_non_resumable);
      return "";
    } catch (const call_failed& failed) {
      CHECK(failed.error().code == code::unavailable);
      return failed.error().message;
    }
  }

  std::shared_ptr<endless_feed_counts> counts = std::make_shared<endless_feed_counts>();
  node server;
  node client;
  stream_response<void, feed::Number> resumable;
  stream_response<std::uint64_t, feed::Number> non_resumable;
  std::uint64_t last_resumable = 0;
  std::uint64_t last_non_resumable = 0;
};

/// A service whose first `follow` stream takes 500 ms to open, which is too short to cause a hedge. Each
/// stream appends its node's name to `starts`.
class slow_opening_feed final : public feed::FeedService {
 public:
  slow_opening_feed(std::string node, std::vector<std::string>* starts)
      : node_(std::move(node)), starts_(starts) {}

  task<> follow(context& ctx, std::uint64_t, std::uint64_t after, sink<feed::Number> numbers) override {
    starts_->push_back(node_);
    if (starts_->size() == 1) co_await ctx.sleep(500ms);
    for (feed::Number number{.value = after + 1};; ++number.value) {
      co_await numbers.send(number);
      co_await ctx.sleep(100ms);
    }
  }

 private:
  std::string node_;
  std::vector<std::string>* starts_;
};

void check_first_items(testing::simulation& sim, auto& stream) {
  for (std::uint64_t expected = 1; expected <= 50; ++expected) {
    const auto number = stream.next().wait();
    sim.check(number && number->value == expected, "no item is missing or repeated");
  }
}

}  // namespace

TEST_CASE("a stream that is still opening when its connection is replaced leaves the old connection") {
  CHECK(testing::simulate(5, [](testing::simulation& sim) {
    auto& starts = sim.make_fixture<std::vector<std::string>>();
    sim.options.connections.max_connection_age = 300ms;
    auto stream = sim.host<slow_opening_feed>(1, testing::node_name, &starts).follow(0, 0).result().wait();
    sim.check(sim.eventually([&] { return starts.size() > 1; }, 1s), "the stream is resumed");
    check_first_items(sim, stream);
  }));
}

TEST_CASE("a stream that is still opening when its node starts to drain does not delay the shutdown") {
  CHECK(testing::simulate(5, [](testing::simulation& sim) {
    auto& starts = sim.make_fixture<std::vector<std::string>>();
    auto& stream = sim.make_fixture<std::optional<stream_response<void, feed::Number>>>();
    sim.options.drain_timeout = 30s;
    sim.host<slow_opening_feed>(2, testing::node_name, &starts).follow(0, 0).then([&](auto opened) {
      stream.emplace(std::move(opened));
    });
    sim.check(sim.eventually([&] { return !starts.empty(); }), "the request reaches a replica");
    const auto drain_start = sim.now();
    sim.drain(starts.front() == sim.name(0) ? 0 : 1);
    sim.check(sim.now() - drain_start < 10s, "the node stops well before its drain timeout");
    check_first_items(sim, stream.value());
    sim.check(starts.size() == 2, "the stream moves once");
  }));
}

TEST_CASE("a connection with open streams is replaced at its maximum age without failing a stream") {
  auto options = lab::options_of("client");
  options.connections.max_connection_age = 100ms;
  streaming_pair nodes(lab::options_of("server"), options);
  auto upload = nodes.client.client<store::Store>().append().result().wait();
  const byte_vector part(50'000);
  std::uint64_t uploaded = 0;
  REQUIRE(eventually([&] {
    nodes.read_resumable();
    REQUIRE(nodes.read_non_resumable() == "");
    REQUIRE(upload.send(part).wait());
    uploaded += part.size();
    return nodes.counts->resumable_starts > 3;
  }));
  const auto stored = upload.finish().result().wait();
  CHECK(stored.value() == uploaded);
  { const auto dropped = std::move(nodes.non_resumable); }
  CHECK(eventually([&] { return nodes.counts->closed_by_reader == 1; }));
  CHECK(eventually([&] {
    const auto reply =
        nodes.client.client<admin::Admin>().connections().to_node(nodes.client.self().node).result().wait();
    for (const auto link : reply.value().getConnections())
      if (link.getState() == "draining") return false;
    return true;
  }));
}

TEST_CASE("a connection is replaced after a certificate renewal and never outlives its certificate" *
          doctest::test_suite("slow")) {
  constexpr duration short_validity = 6s;
  const test::test_pki files;
  const auto root = test::make_root();
  const auto options = [&](const std::string& name, duration validity) {
    return files.options(name, files.issue(root, {"lab", "node", name}, "", validity));
  };
  streaming_pair server_renews(options("s1", short_validity), options("c1", test::year));
  (void)options("s1", test::year);
  streaming_pair client_renews(options("s2", test::year), options("c2", short_validity));
  (void)options("c2", test::year);
  streaming_pair neither_renews(options("s3", short_validity), options("c3", test::year));

  // Uses both streams and makes an upload. Returns the error of the non-resumable stream, which fails once
  // the old connection closes, or an empty string before that.
  const auto exercise = [](streaming_pair& nodes) {
    nodes.read_resumable();
    auto upload =
        nodes.client.client<store::Store>().append().result().wait();  // non-idempotent, so never retried
    const auto stored = upload.finish().result().wait();
    REQUIRE_MESSAGE(stored, stored.error().explain());
    return nodes.read_non_resumable();
  };
  std::array<std::string, 2> errors;
  REQUIRE(eventually([&] {
    errors[0] = exercise(server_renews);
    errors[1] = exercise(client_renews);
    return !errors[0].empty() && !errors[1].empty();
  }));
  for (const auto& message : errors)
    CHECK(message.find("the connection's certificate expired") != message.npos);
  for (auto* const nodes : {&server_renews, &client_renews}) {
    CHECK(nodes->counts->resumable_starts >= 2);
    for (int i = 0; i < 100; ++i) nodes->read_resumable();
  }
  CHECK(eventually([&] { return !neither_renews.read_non_resumable().empty(); }));
  // Without a renewed certificate, the client does not open a replacement connection.
  CHECK(neither_renews.counts->resumable_starts == 1);
}
