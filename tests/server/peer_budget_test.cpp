// Per-peer limits: the memory budget, the work that waits for it, and the number of links.
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/backpressure_queue.hpp"
#include "server/caller_metrics.hpp"
#include "server/peer_table.hpp"

using namespace troupe;
using namespace troupe::server;

namespace {

constexpr std::size_t mebibyte = 1u << 20;

std::shared_ptr<peer_budget> budget_of_64_mib(
    const std::shared_ptr<node_backlog>& node = std::make_shared<node_backlog>(1024 * mebibyte)) {
  return std::make_shared<peer_budget>(64 * mebibyte, mebibyte, node);
}

}  // namespace

TEST_CASE("a budget applies backpressure before it discards anything, and recovers") {
  const auto budget = budget_of_64_mib();
  memory_charge unsent(budget, memory_use::responses, 16 * mebibyte);
  CHECK_FALSE(budget->is_backlogged());
  CHECK(budget->may_read());
  unsent.set(17 * mebibyte);
  CHECK(budget->is_backlogged());
  CHECK_FALSE(budget->may_read());
  CHECK(budget->may_keep_response(mebibyte));
  unsent.set(65 * mebibyte);
  CHECK_FALSE(budget->may_keep_response(mebibyte));
  (void)unsent.split();
  CHECK(budget->used(memory_use::responses) == 0);
  const memory_charge partial(budget, memory_use::buffers, 65 * mebibyte);
  CHECK_FALSE(budget->may_read());
  CHECK_FALSE(budget->is_backlogged());  // handlers must run, or nothing would be freed
  CHECK(budget->may_keep_response(mebibyte));
}

TEST_CASE("partial messages leave less room for responses") {
  const auto budget = budget_of_64_mib();
  const memory_charge unsent(budget, memory_use::responses, 2 * mebibyte);
  memory_charge partial(budget, memory_use::buffers, 30 * mebibyte);
  CHECK_FALSE(budget->is_backlogged());
  partial.set(62 * mebibyte);
  CHECK(budget->is_backlogged());
  CHECK(budget->may_keep_response(mebibyte));
  CHECK_FALSE(budget->may_keep_response(mebibyte + 1));
}

TEST_CASE("over the limit for partial messages, the largest link and links without one are still read") {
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

TEST_CASE("requests may take half of a budget, and a single message always fits") {
  const auto budget = budget_of_64_mib();
  CHECK(budget->admits(100 * mebibyte));
  const memory_charge held(budget, memory_use::requests, 31 * mebibyte);
  CHECK(budget->admits(mebibyte));
  CHECK_FALSE(budget->admits(mebibyte + 1));
  const auto small =
      std::make_shared<peer_budget>(8 * mebibyte, 64 * mebibyte, std::make_shared<node_backlog>(0));
  const memory_charge arriving(small, memory_use::buffers, 65 * mebibyte);
  CHECK(small->may_read());
}

TEST_CASE("when the node's backlog is full, only peers with unsent responses wait") {
  const auto node = std::make_shared<node_backlog>(10 * mebibyte);
  const auto first = budget_of_64_mib(node), second = budget_of_64_mib(node), idle = budget_of_64_mib(node);
  const memory_charge one(first, memory_use::responses, 8 * mebibyte);
  CHECK_FALSE(first->is_backlogged());
  const memory_charge two(second, memory_use::responses, 8 * mebibyte);
  CHECK(first->is_backlogged());
  CHECK(second->is_backlogged());
  CHECK_FALSE(idle->is_backlogged());
}

TEST_CASE("waiting producers resume oldest first, a batch at a time, and an empty queue does not poll") {
  const auto budget = budget_of_64_mib();
  const time_point began{1000s};
  backpressure_queue queue;
  CHECK(queue.next_poll() == never);
  memory_charge unsent(budget, memory_use::responses, 20 * mebibyte);
  std::vector<int> resumed;
  bool reads = false;
  for (int i = 99; i >= 0; --i)
    queue.add_producer(
        budget, began + i * 1ms, [&, i] { resumed.push_back(i); }, began);
  queue.add_reader(
      budget, [&] { reads = true; }, began);
  queue.poll(queue.next_poll());
  CHECK(resumed.empty());
  CHECK_FALSE(reads);
  unsent.set(0);
  queue.poll(queue.next_poll());
  CHECK(reads);
  CHECK(resumed.size() == backpressure_queue::producers_per_poll);
  queue.poll(queue.next_poll());
  REQUIRE(resumed.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(resumed[i] == i);
  CHECK(queue.next_poll() == never);
}

TEST_CASE("one peer gets half of the links, and one address its own limit") {
  const auto here = *parse_endpoint("10.0.0.1:1"), there = *parse_endpoint("10.0.0.2:1");
  peer_table peers({.max_connections = 20, .max_connections_per_address = 15}, mebibyte);
  for (int i = 0; i < 10; ++i) REQUIRE(peers.add_link("greedy", here));
  CHECK(peers.add_link("greedy", there).error().message.find("server.max_connections") != std::string::npos);
  for (std::uint64_t node = 1; node <= 5; ++node)
    CHECK(peers.add_link(peer_table::name_of(nullptr, {node}, here), here));
  CHECK(peers.add_link("late", here).error().message.find("server.max_connections_per_address") !=
        std::string::npos);
  CHECK(peers.add_link("late", there));
  peers.remove_link("greedy", here);
  CHECK(peers.add_link("greedy", here));
}

TEST_CASE("a peer cannot reset its budget by reconnecting, and is forgotten once it holds nothing") {
  const auto here = *parse_endpoint("10.0.0.1:1");
  const principal certificate{"shop", "client", "ann"};
  const auto name = peer_table::name_of(&certificate, {1}, here);
  CHECK(name == peer_table::name_of(&certificate, {2}, *parse_endpoint("10.0.0.2:1")));
  peer_table peers({}, mebibyte);
  memory_charge running(peers.add_link(name, here).value(), memory_use::requests, 5);
  peers.remove_link(name, here);
  peers.prune();
  CHECK(peers.add_link(name, here).value()->used(memory_use::requests) == 5);
  peers.remove_link(name, here);
  running = {};
  peers.prune();
  CHECK(peers.size() == 0);
}

TEST_CASE("made-up names of calling services are counted together, and not under a real name") {
  askers totals;
  ++totals.of("shop.Cart").ended;
  ++totals.of("no name\n").ended;
  for (int i = 0; i < 1000; ++i) ++totals.of("made.Up" + std::to_string(i)).ended;
  CHECK(totals.all().size() <= askers::most + 1);
  for (const auto& each : totals.all()) CHECK((each.ended == 1) == (each.service != askers::other));
}
