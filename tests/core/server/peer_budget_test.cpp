// Tests of the per-peer limits: the memory budget, the backpressure queue, and the number of connections.
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/backpressure_queue.hpp"
#include "server/caller_metrics.hpp"
#include "server/connection_registry.hpp"

using namespace troupe;
using namespace troupe::server;

namespace {

constexpr std::size_t mebibyte = 1u << 20;

memory_shares node_of(std::size_t mebibytes = 1024) {
  return {std::make_shared<runtime::budget>(mebibytes * mebibyte)};
}

std::shared_ptr<peer_budget> budget_of_64_mib(const memory_shares& node = node_of()) {
  return std::make_shared<peer_budget>(64 * mebibyte, mebibyte, node);
}

}  // namespace

TEST_CASE("all memory of all peers counts against the node's budget until it is released") {
  const auto node = node_of(16);
  std::vector<runtime::permit> held;
  const auto first = budget_of_64_mib(node), second = budget_of_64_mib(node);
  for (const auto use :
       {&peer_budget::requests, &peer_budget::streams, &peer_budget::responses, &peer_budget::buffers})
    for (const auto& peer : {first, second}) held.push_back(charge_peer(peer, use, 2 * mebibyte));
  CHECK(node.total->used() == 16 * mebibyte);
  CHECK_FALSE(first->may_keep_response(mebibyte));
  held.clear();
  CHECK(node.total->used() == 0);
}

TEST_CASE("a budget applies backpressure before it discards responses and recovers afterwards") {
  const auto budget = budget_of_64_mib();
  auto unsent = charge_peer(budget, &peer_budget::responses, 16 * mebibyte);
  CHECK_FALSE(budget->is_backlogged());
  CHECK(budget->may_read());
  unsent.resize(17 * mebibyte);
  CHECK(budget->is_backlogged());
  CHECK_FALSE(budget->may_read());
  CHECK(budget->may_keep_response(mebibyte));
  unsent.resize(65 * mebibyte);
  CHECK_FALSE(budget->may_keep_response(mebibyte));
  (void)unsent.split();
  CHECK(budget->responses.used() == 0);
  const auto partial = charge_peer(budget, &peer_budget::buffers, 65 * mebibyte);
  CHECK_FALSE(budget->may_read());
  // When the peer's receive buffers are full, the node stops reading from the peer. The handlers of the
  // peer's requests must keep running, because otherwise no memory would ever be freed.
  CHECK_FALSE(budget->is_backlogged());
  CHECK(budget->may_keep_response(mebibyte));
}

TEST_CASE("partial messages reduce the memory available for responses") {
  const auto budget = budget_of_64_mib();
  const auto unsent = charge_peer(budget, &peer_budget::responses, 2 * mebibyte);
  auto partial = charge_peer(budget, &peer_budget::buffers, 30 * mebibyte);
  CHECK_FALSE(budget->is_backlogged());
  partial.resize(62 * mebibyte);
  CHECK(budget->is_backlogged());
  CHECK(budget->may_keep_response(mebibyte));
  CHECK_FALSE(budget->may_keep_response(mebibyte + 1));
}

TEST_CASE("above the partial message limit only the largest partial message continues to be read") {
  partial_messages partial;
  partial.update(1, 0, 50);
  partial.update(2, 0, 10);
  CHECK_FALSE(partial.must_wait({10, 2}, 10));
  partial.update(3, 0, 10);
  CHECK(partial.must_wait({10, 2}, 9));
  CHECK(partial.must_wait({10, 3}, 9));
  CHECK_FALSE(partial.must_wait({50, 1}, 9));
  CHECK_FALSE(partial.must_wait({0, 4}, 9));
  partial.update(1, 50, 0);
  CHECK(partial.must_wait({10, 2}, 9) != partial.must_wait({10, 3}, 9));
  CHECK(partial.bytes() == 20);
}

TEST_CASE("requests may use half of a budget and a single message always fits") {
  const auto budget = budget_of_64_mib();
  CHECK(budget->can_admit(100 * mebibyte));
  const auto held = charge_peer(budget, &peer_budget::requests, 31 * mebibyte);
  CHECK(budget->can_admit(mebibyte));
  CHECK_FALSE(budget->can_admit(mebibyte + 1));
  const auto small = std::make_shared<peer_budget>(8 * mebibyte, 64 * mebibyte, node_of(0));
  const auto arriving = charge_peer(small, &peer_budget::buffers, 65 * mebibyte);
  CHECK(small->may_read());
}

TEST_CASE("a full node backlog applies backpressure only to peers with unsent responses") {
  const auto node = node_of(30);
  const auto first = budget_of_64_mib(node), second = budget_of_64_mib(node), idle = budget_of_64_mib(node);
  const auto first_charge = charge_peer(first, &peer_budget::responses, 8 * mebibyte);
  CHECK_FALSE(first->is_backlogged());
  const auto second_charge = charge_peer(second, &peer_budget::responses, 8 * mebibyte);
  CHECK(first->is_backlogged());
  CHECK(second->is_backlogged());
  CHECK_FALSE(idle->is_backlogged());
}

TEST_CASE("waiting producers resume in batches starting with the oldest and polling then stops") {
  const auto budget = budget_of_64_mib();
  const time_point start_time{1000s};
  backpressure_queue queue;
  CHECK(queue.next_poll() == never);
  auto unsent = charge_peer(budget, &peer_budget::responses, 20 * mebibyte);
  std::vector<int> resumed;
  bool reader_resumed = false;
  for (int i = 99; i >= 0; --i)
    queue.add_producer(
        budget, start_time + i * 1ms, [&, i] { resumed.push_back(i); }, start_time);
  queue.add_reader(
      budget, [&] { reader_resumed = true; }, start_time);
  queue.poll(queue.next_poll());
  CHECK(resumed.empty());
  CHECK_FALSE(reader_resumed);
  unsent.resize(0);
  queue.poll(queue.next_poll());
  CHECK(reader_resumed);
  CHECK(resumed.size() == backpressure_queue::max_producers_per_poll);
  queue.poll(queue.next_poll());
  REQUIRE(resumed.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(resumed[i] == i);
  CHECK(queue.next_poll() == never);
}

namespace {

/// The ids of the connections start at 1.
auto connect_peer(connection_registry& peers, const std::string& name, const endpoint& source) {
  return peers.complete_handshake(peers.add(source).value().id, name, source);
}

}  // namespace

TEST_CASE("a peer and an address may each use half of the connections") {
  const auto address = *parse_endpoint("10.0.0.1:1"), other_address = *parse_endpoint("10.0.0.2:1");
  connection_registry peers({{.max_connections = 200}}, mebibyte, 1, node_of());
  for (int i = 0; i < 100; ++i) REQUIRE(connect_peer(peers, "greedy", address));
  CHECK(connect_peer(peers, "greedy", other_address).error().message.find("server.max_connections") !=
        std::string::npos);
  CHECK_FALSE(connect_peer(peers, connection_registry::peer_name(nullptr, {1}, address), address));
  CHECK(connect_peer(peers, "late", other_address));
  peers.remove(1, "greedy", address);
  CHECK(connect_peer(peers, "greedy", address));
}

TEST_CASE("a peer's budget survives a reconnect and is removed once it is unused") {
  const auto address = *parse_endpoint("10.0.0.1:1");
  const principal certificate{"shop", "client", "ann"};
  const auto name = connection_registry::peer_name(&certificate, {1}, address);
  CHECK(name == connection_registry::peer_name(&certificate, {2}, *parse_endpoint("10.0.0.2:1")));
  connection_registry peers({}, mebibyte, 1, node_of());
  auto running = charge_peer(connect_peer(peers, name, address).value(), &peer_budget::requests, 5);
  peers.remove(1, name, address);
  peers.prune();
  const std::weak_ptr<peer_budget> budget = connect_peer(peers, name, address).value();
  CHECK(budget.lock()->requests.used() == 5);
  peers.remove(2, name, address);
  running = {};
  peers.prune();
  CHECK(budget.expired());
}

TEST_CASE("invalid and excess caller names are counted under one shared name") {
  caller_metrics_table totals;
  ++totals.get_or_add("shop.Cart").completed;
  ++totals.get_or_add("no name\n").completed;
  for (int i = 0; i < 1000; ++i) ++totals.get_or_add("made.Up" + std::to_string(i)).completed;
  CHECK(totals.entries().size() <= caller_metrics_table::max_callers + 1);
  for (const auto& caller : totals.entries())
    CHECK((caller.completed == 1) == (caller.service != caller_metrics_table::other_label));
}
