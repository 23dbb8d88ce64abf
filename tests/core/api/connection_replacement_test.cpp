// Tests that calls and streams survive when their connection is replaced for new credentials, and that no
// connection outlives its credentials. Also tests streams that are still opening when they need to move.
//
// The simulations with TLS use `replay`, because `simulate` requires two runs to send the same bytes.
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulation.hpp>

#include "core/api/lab.hpp"
#include "core/node/key_commands.hpp"
#include "core/node/test_pki.hpp"
#include "feed.troupe.hpp"
#include "store.troupe.hpp"
#include "support/contains.hpp"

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
    } catch (const operation_cancelled&) {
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

bool has_draining_connection(const node& target) {
  const auto reply = target.client<admin::Admin>().connections().to_node(target.self().node).result().wait();
  for (const auto link : reply.value().getConnections())
    if (link.getState() == "draining") return true;
  return false;
}

std::uint64_t counter_of(const node& target, const char* name) {
  const auto reply = target.client<admin::Admin>().connections().to_node(target.self().node).result().wait();
  for (const auto counter : reply.value().getCounters())
    if (counter.getName() == name) return counter.getValue();
  return 0;
}

/// The traffic from a simulation's client to the node "server-1": a resumable stream, an endless upload, and
/// short uploads that are never retried. Only the endless upload may fail.
class rotation_traffic {
 public:
  rotation_traffic(testing::simulation& sim, const std::function<void()>& configure_client) : sim_(sim) {
    auto& starts = sim.make_fixture<std::vector<std::string>>();
    sim.add("server", 1, [&](node& server) {
      configure_client();
      server.host<slow_opening_feed>({}, server.name(), &starts);
      server.host<byte_counter>();
    });
    resumable_.emplace(sim.client<feed::Feed>().follow(0, 0).result().wait());
    endless_.emplace(sim.client<store::Store>().append().result().wait());
  }

  /// Returns the error of the endless upload, or an empty string if it is still open.
  std::string run_for(duration time) {
    for (const auto end = sim_.now() + time; sim_.now() < end;) {
      auto brief = sim_.client<store::Store>().append().result().wait();
      streaming_pair::read_next(*resumable_, last_);
      const auto stored = brief.finish().result().wait();
      REQUIRE_MESSAGE(stored, stored.error().explain());
      if (failure_.empty() && !endless_->send(byte_vector(1)).result().wait())
        failure_ = endless_->finish().result().wait().error().message;
    }
    return failure_;
  }

 private:
  testing::simulation& sim_;
  std::optional<stream_response<void, feed::Number>> resumable_;
  std::optional<decltype(sim_.client<store::Store>().append().result().wait())> endless_;
  std::uint64_t last_ = 0;
  std::string failure_;
};

}  // namespace

TEST_CASE("a stream that is still opening when its connection is replaced leaves the old connection") {
  for (const auto* const seed : {"1", "2", "3", "4", "5"})
    CHECK(testing::replay(seed, [](testing::simulation& sim) {
      auto& starts = sim.make_fixture<std::vector<std::string>>();
      auto& stream = sim.make_fixture<std::optional<stream_response<void, feed::Number>>>();
      sim.options.cluster_key = test::key_of(1).to_text();
      sim.host<slow_opening_feed>(1, testing::node_name, &starts);
      sim.add("caller", 1, [](node&) {});
      sim[1].client<feed::Feed>().follow(0, 0).then([&](auto opened) { stream.emplace(std::move(opened)); });
      sim.check(sim.eventually([&] { return !starts.empty(); }), "the request reaches the replica");
      test::use_new_key({&sim[0], &sim[1]}, 2);
      sim.check(sim.eventually([&] { return starts.size() > 1; }, 32s), "the stream is resumed");
      check_first_items(sim, stream.value());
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

TEST_CASE("a connection with open streams is replaced for a new key without failing a stream") {
  auto server_options = lab::options_of("server"), options = lab::options_of("client");
  server_options.cluster_key = options.cluster_key = test::key_of(1).to_text();
  streaming_pair nodes(server_options, options);
  auto upload = nodes.client.client<store::Store>().append().result().wait();
  const byte_vector part(50'000);
  std::uint64_t uploaded = 0;
  int rounds_since_replacement = 0;
  test::use_new_key({&nodes.server, &nodes.client}, 2);
  REQUIRE(eventually([&] {
    nodes.read_resumable();
    REQUIRE(nodes.read_non_resumable() == "");
    REQUIRE(upload.send(part).wait());
    uploaded += part.size();
    return has_draining_connection(nodes.client) && ++rounds_since_replacement == 100;
  }));
  const auto stored = upload.finish().result().wait();
  CHECK(stored.value() == uploaded);
  { const auto dropped = std::move(nodes.non_resumable); }
  CHECK(eventually([&] { return nodes.counts->closed_by_reader == 1; }));
  { const auto dropped = std::move(nodes.resumable); }
  CHECK(eventually([&] { return !has_draining_connection(nodes.client); }));
}

TEST_CASE("retiring a key fails no call of a client, and ends only the streams that cannot move") {
  CHECK(testing::replay("1", [](testing::simulation& sim) {
    sim.options.cluster_key = test::key_of(1).to_text();
    rotation_traffic traffic(sim, [] {});
    test::use_new_key({&sim[0]}, 2);
    CHECK(traffic.run_for(40s) == "");
    REQUIRE(test::send_key_command(sim[0], sim[0], test::keyring_of({2}), "retire " + test::id_of(1)) ==
            code::ok);
    CHECK(traffic.run_for(28s) == "");
    CHECK(contains(traffic.run_for(4s), "cluster key was retired"));
    const auto accepted = counter_of(sim[0], "connections_accepted");
    traffic.run_for(40s);
    CHECK(counter_of(sim[0], "connections_accepted") == accepted);
  }));
}

TEST_CASE("a connection ends when either side removes the other's CA, and a rotation fails no call") {
  // The certificates must be valid both in the simulation's time and in OpenSSL's.
  constexpr std::int64_t issued_at = 1'600'000'000;
  const auto old_ca = security::create_ca("lab", 100 * test::year, issued_at);
  const auto new_ca = security::create_ca("lab", 100 * test::year, issued_at);
  const auto old_root = security::extract_roots(old_ca), new_root = security::extract_roots(new_ca);
  const principal server{"lab", "node", "server-1"}, caller{"lab", "client", "test"};
  const scratch_directory directory;
  const auto issue = [&](const principal& subject, const std::string& ca, const std::string& extra_root) {
    auto path = (directory.path() / subject.name).string();
    const auto pem = security::issue_certificate(ca, subject, 99 * test::year, issued_at).value();
    REQUIRE(security::write_private_file("the certificate", path, pem + extra_root));
    return path;
  };
  for (const auto& first_to_remove : {server, caller})
    CHECK(testing::replay("1", [&](testing::simulation& sim) {
      sim.options.cluster = "lab";
      sim.options.cluster_key = test::key_of(1).to_text();
      sim.options.trust.certificate = issue(server, old_ca, new_root);
      rotation_traffic traffic(sim, [&] { sim.options.trust.certificate = issue(caller, old_ca, new_root); });
      for (const auto& subject : {caller, server}) {
        issue(subject, new_ca, old_root);
        CHECK(traffic.run_for(2s) == "");
      }
      issue(first_to_remove, new_ca, "");  // a mistake that is undone in time
      CHECK(traffic.run_for(5s) == "");
      issue(first_to_remove, new_ca, old_root);
      CHECK(traffic.run_for(2s) == "");
      issue(first_to_remove, new_ca, old_root.substr(0, 100));  // a half-written file
      CHECK(traffic.run_for(40s) == "");
      CHECK(counter_of(sim[0], "inbound_credentials_ended") == 0);
      issue(first_to_remove, new_ca, "");
      CHECK(contains(traffic.run_for(33s),
                     first_to_remove == caller ? "no longer trusted" : "may have revoked"));
      CHECK((counter_of(sim[0], "inbound_credentials_ended") > 0) == (first_to_remove == server));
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
