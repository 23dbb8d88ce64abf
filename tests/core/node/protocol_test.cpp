// Tests that real nodes use chunks, load queries, redirects and sync pings, and that they work with peers
// that lack the optional protocol features.
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "core/node/fake_replica.hpp"
#include "core/node/raw_peer_fixture.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using lab::eventually;
using test::fake_replica;
using test::raw_peer;
using test::server_fixture;
using wire::feature_set;

namespace {

std::uint64_t counter(node& target, const std::string& name) {
  const auto reply = target.client<admin::Admin>().connections().to_node(target.self().node).result().wait();
  REQUIRE(reply);
  std::uint64_t sum = 0;
  for (const auto entry : reply->getCounters())
    if (entry.getName() == name) sum += entry.getValue();
  return sum;
}

}  // namespace

TEST_CASE("nodes exchange calls, chunked messages and load queries without a protocol error") {
  const auto bench_state = std::make_shared<lab::bench_state>();
  node first(lab::options_of("one"));
  lab::host_bench(first, bench_state);
  node second(lab::options_of("two", {lab::address_of(first)}));
  lab::host_bench(second, bench_state);
  node caller(lab::options_of("caller", {lab::address_of(first)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));
  const auto replica_counter = [&](const std::string& name) {
    return counter(first, name) + counter(second, name);
  };

  const auto bench = caller.client<lab::Bench>();
  for (int i = 0; i < 50; ++i) CHECK(bench.echo("x").result().wait());
  const auto large_reply = bench.bulk(300'000, byte_vector(200'000)).result().wait();
  REQUIRE_MESSAGE(large_reply, large_reply.error().explain());
  CHECK(large_reply->size() == 300'000);
  for (node* replica : {&first, &second})  // Idle replicas are not probed.
    replica->client<lab::Bench>().hold().to_node(replica->self().node).timeout(1min).then([](const auto&) {});
  CHECK(eventually([&] { return bench.echo("x").result().wait() && replica_counter("load_queries") > 0; }));
  bench_state->release = true;
  CHECK(replica_counter("bad_frames") == 0);
  CHECK(counter(caller, "malformed_responses") == 0);
}

TEST_CASE("a caller uses redirects, load queries and sync pings whichever features a replica has") {
  feature_set features;
  SUBCASE("no features") {}
  SUBCASE("all features") { features = feature_set::all(); }
  node caller(lab::options_of("caller"));
  // A node that knows no other member ignores gossip about them.
  const auto companion = node::join(to_string(caller.address()), lab::options_of("companion"));
  REQUIRE(eventually([&] { return caller.members().size() == 2; }));
  const fake_replica first("first", features);
  const fake_replica second("second", features);
  for (const auto* replica : {&first, &second}) replica->announce_to(caller);
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));

  const auto bench = caller.client<lab::Bench>();
  // The counts are added up because the router may favor the replica that happened to respond faster.
  const auto call_until_above = [&](int count, std::atomic<int> fake_replica::*messages) {
    return eventually(
        [&] { return bench.echo("x").result().wait() && first.*messages + second.*messages > count; });
  };
  CHECK(call_until_above(100, &fake_replica::requests));
  CHECK(call_until_above(0, &fake_replica::redirectable_requests));
  CHECK(call_until_above(0, &fake_replica::load_queries));
  CHECK(call_until_above(0, &fake_replica::sync_pings));
}

TEST_CASE("a server responds to a sync ping") {
  server_fixture fixture;
  membership::sync_message ping;
  ping.kind = membership::sync_kind::ping;
  ping.from = test::default_hello().from;
  ping.target = fixture.server->self();
  raw_peer peer(fixture.server->address());
  peer.handshake();
  peer.send(wire::encode(wire::sync_bytes{membership::encode(ping, membership::cluster_hash("lab"))}));
  const auto response = peer.receive_message();
  REQUIRE(response);
  REQUIRE(response->kind() == wire::frame_kind::sync);
  const auto pong = membership::decode_sync(wire::read_sync(*response), membership::cluster_hash("lab"));
  REQUIRE(pong);
  CHECK(pong->kind == membership::sync_kind::pong);
  CHECK(fixture.is_serving());
}

TEST_CASE("a server lists its own features and serves a client that has none") {
  server_fixture fixture;
  raw_peer peer(fixture.server->address());
  auto hello = test::default_hello();
  hello.features = {};
  peer.send_control(hello);
  const auto welcome = peer.receive_message();
  REQUIRE(welcome);
  CHECK(wire::read_welcome(*welcome).value().features == feature_set::all());
  peer.send_control(wire::load_query{"lab.Bench"});
  const auto load = peer.receive_message();
  REQUIRE(load);
  CHECK(load->kind() == wire::frame_kind::load_response);
}
