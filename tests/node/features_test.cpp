// Tests for feature negotiation between nodes of different releases, where either side may lack a feature.
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/wire/features.hpp>

#include "membership/codec/gossip_codec.hpp"
#include "node/fake_replica.hpp"
#include "node/raw_peer_fixture.hpp"

using namespace troupe;
using lab::eventually;
using test::fake_replica;
using test::init_request;
using test::raw_peer;
using test::server_fixture;
using wire::feature;
using wire::feature_set;

namespace {

std::uint64_t counter(node& target, const std::string& name) {
  const auto reply = target.client<admin::Admin>().connections().to_node(target.self().node).wait();
  REQUIRE(reply);
  std::uint64_t sum = 0;
  for (const auto entry : reply->getCounters())
    if (entry.getName() == name) sum += entry.getValue();
  return sum;
}

node_options options_with_features(const std::string& name, feature_set features,
                                   std::vector<std::string> join = {}) {
  auto options = lab::options_of(name, std::move(join));
  options.features = features;
  return options;
}

/// Two replicas that support `server_features`, and a caller that supports `caller_features`.
struct mixed_cluster {
  mixed_cluster(feature_set caller_features, feature_set server_features) {
    for (const auto* name : {"one", "two"}) {
      std::vector<std::string> join;
      if (!replicas.empty()) join.push_back(lab::address_of(*replicas[0]));
      replicas.push_back(std::make_unique<node>(options_with_features(name, server_features, join)));
      lab::host_bench(*replicas.back(), bench_state);
    }
    caller = std::make_unique<node>(
        options_with_features("caller", caller_features, {lab::address_of(*replicas[0])}));
    REQUIRE(eventually([&] { return lab::known_replica_count(*caller, "lab.Bench") == 2; }));
  }

  int count_failures(int calls) const {
    int failed = 0;
    const auto bench = caller->client<lab::Bench>();
    for (int i = 0; i < calls; ++i) failed += bench.echo("x").wait() ? 0 : 1;
    return failed;
  }
  std::uint64_t replica_counter(const std::string& name) {
    return counter(*replicas[0], name) + counter(*replicas[1], name);
  }

  std::shared_ptr<lab::bench_state> bench_state = std::make_shared<lab::bench_state>();
  std::vector<std::unique_ptr<node>> replicas;
  std::unique_ptr<node> caller;
};

/// Returns true if the server closes the connection after receiving `frame`, and keeps serving other peers.
bool closes_on(server_fixture& server, const wire::hello& hello, capnp::MessageBuilder& frame) {
  raw_peer peer(server.server->address());
  peer.handshake(hello);
  peer.send(frame);
  return peer.is_closed() && server.is_serving();
}

}  // namespace

TEST_CASE("calls succeed whichever side of a connection lacks a feature") {
  for (std::uint16_t number = 0; number < wire::feature_count; ++number) {
    const auto lacking = feature_set::all().without(static_cast<feature>(number));
    for (const auto& sides : {std::pair{lacking, feature_set::all()},
                              {feature_set::all(), lacking},
                              {lacking, lacking},
                              {feature_set{}, feature_set::all()},
                              {feature_set::all(), feature_set{}}}) {
      const auto caller_features = sides.first;
      const auto server_features = sides.second;
      CAPTURE(to_string(caller_features));
      CAPTURE(to_string(server_features));
      mixed_cluster cluster(caller_features, server_features);
      CHECK(cluster.count_failures(50) == 0);
      const auto large_reply = cluster.caller->client<lab::Bench>()
                                   .bulk([](auto params) {
                                     params.setBytes(300'000);
                                     params.initData(200'000);
                                   })
                                   .wait();
      REQUIRE_MESSAGE(large_reply, large_reply.error().explain());
      CHECK(large_reply->getData().size() == 300'000);
      const bool uses_load_queries = (caller_features & server_features).has(feature::load_queries);
      if (uses_load_queries)
        CHECK(eventually(
            [&] { return cluster.count_failures(1) == 0 && cluster.replica_counter("load_queries") > 0; }));
      else
        CHECK(counter(*cluster.caller, "probes") == 0);
      CHECK((cluster.replica_counter("load_queries") > 0) == uses_load_queries);
      CHECK(cluster.replica_counter("bad_frames") == 0);
      CHECK(counter(*cluster.caller, "malformed_responses") == 0);
    }
  }
}

TEST_CASE("a caller uses only the features that both sides advertised") {
  const auto no_features = feature_set{};
  for (const auto caller_features : {feature_set::all(), no_features}) {
    CAPTURE(to_string(caller_features));
    node caller(options_with_features("caller", caller_features));
    const fake_replica modern("modern", feature_set::all());
    const fake_replica plain("plain", no_features);
    for (const auto* replica : {&modern, &plain}) replica->announce_to(caller);
    REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));
    const auto bench = caller.client<lab::Bench>();
    const bool is_negotiated = caller_features == feature_set::all();
    CHECK(eventually([&] {
      if (!bench.echo("x").wait()) return false;
      const bool all_used =
          modern.redirectable_requests > 0 && modern.load_queries > 0 && modern.sync_pings > 0;
      return plain.requests > 50 && modern.requests > 50 && (all_used || !is_negotiated);
    }));
    CHECK((modern.redirectable_requests > 0) == is_negotiated);
    CHECK((modern.load_queries > 0) == is_negotiated);
    CHECK((modern.sync_pings > 0) == is_negotiated);
    CHECK(plain.redirectable_requests == 0);
    CHECK(plain.load_queries == 0);
    CHECK(plain.sync_pings == 0);
  }
}

TEST_CASE("a load query closes the connection unless the feature was negotiated") {
  wire::control_frame_builder query(wire::load_query{"lab.Bench"});
  auto limited_hello = test::default_hello();
  limited_hello.features = feature_set::all().without(feature::load_queries);
  server_fixture full_server;
  CHECK(closes_on(full_server, limited_hello, query));
  server_fixture limited_server([&](node_options& options) { options.features = limited_hello.features; });
  CHECK(closes_on(limited_server, test::default_hello(), query));
}

TEST_CASE("a server ignores the redirect threshold unless the feature was negotiated") {
  const auto lacking = feature_set::all().without(feature::redirects);
  for (const auto& [caller_features, server_features] :
       {std::pair{lacking, feature_set::all()}, {feature_set::all(), lacking}}) {
    server_fixture fixture(
        [&, features = server_features](node_options& options) { options.features = features; });
    raw_peer caller(fixture.server->address());
    auto hello = test::default_hello();
    hello.features = caller_features;
    caller.handshake(hello);
    for (const std::uint64_t attempt : {1, 2, 3}) {
      capnp::MallocMessageBuilder message;
      auto request = init_request(message, attempt, attempt == 1 ? 5 : 0);
      if (attempt == 1)
        request.initParams().initAs<lab::Bench::BlockParams>().setMillis(lab::bench::until_released);
      request.setRedirectThreshold(1);
      caller.send(message);
      if (attempt == 1) REQUIRE(eventually([&] { return fixture.bench_state->running == 1; }));
    }
    fixture.bench_state->release = true;
    for (int i = 0; i < 3; ++i) {
      const auto response = caller.receive_message();
      REQUIRE(response);
      CHECK_FALSE(wire::read_reply(*response).value().failed);
    }
  }
}

TEST_CASE("a server responds to a sync ping if it has the feature and closes the connection otherwise") {
  for (const auto features : {feature_set::all(), feature_set::all().without(feature::sync_pings)}) {
    server_fixture fixture([&](node_options& options) { options.features = features; });
    membership::sync_message ping;
    ping.kind = membership::sync_kind::ping;
    ping.from = test::default_hello().from;
    ping.target = fixture.server->self();
    raw_peer peer(fixture.server->address());
    peer.handshake();
    peer.send(wire::sync_frame(membership::encode(ping, membership::cluster_hash("lab"))));
    if (features.has(feature::sync_pings)) {
      const auto response = peer.receive_message();
      REQUIRE(response);
      const auto pong =
          membership::decode_sync(wire::read_sync(*response).value(), membership::cluster_hash("lab"));
      REQUIRE(pong);
      CHECK(pong->kind == membership::sync_kind::pong);
    } else {
      CHECK(peer.is_closed());
    }
    CHECK(fixture.is_serving());
  }
}

TEST_CASE("a peer that predates feature negotiation can still use the original features") {
  server_fixture fixture;
  raw_peer old_peer(fixture.server->address());
  capnp::MallocMessageBuilder hello;
  auto builder = hello.initRoot<wire::idl::Frame>().initHello();
  builder.setVersion(wire::protocol_version);
  builder.setCluster("lab");
  builder.setName("old");
  builder.getFrom().setNode(12345);
  old_peer.send(hello);
  const auto welcome = old_peer.receive_message();
  REQUIRE(welcome);
  CHECK(wire::read_welcome(*welcome).value().features == feature_set::all());
  old_peer.send_control(wire::load_query{"lab.Bench"});
  const auto load = old_peer.receive_message();
  REQUIRE(load);
  CHECK(load->kind() == wire::frame_kind::load_response);
}
