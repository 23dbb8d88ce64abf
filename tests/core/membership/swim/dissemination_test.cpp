// Tests for the gossip broadcast queue: priority order, retransmit limits and size limits.
#include "membership/swim/dissemination.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

constexpr std::size_t unlimited_bytes = 100'000;

update make_update_with_services(std::uint64_t node, std::size_t service_count) {
  auto member_update = make_update(node);
  member_update.registration_version = 1;
  registration node_registration{1, "", {}};
  for (std::size_t i = 0; i < service_count; ++i)
    node_registration.services.push_back({"shop.Service", i, 100});
  member_update.registration = std::make_shared<const registration>(std::move(node_registration));
  return member_update;
}

// Fills one packet of at most `bytes` from the queue, and returns the node numbers of its updates.
std::vector<std::uint64_t> send_packet(dissemination& queue, std::size_t bytes = unlimited_bytes,
                                       node_id receiver = {}) {
  std::vector<update> updates;
  queue.append_pending(bytes, receiver, updates);
  std::vector<std::uint64_t> nodes;
  for (const auto& member_update : updates) nodes.push_back(member_update.subject.node.value);
  return nodes;
}

}  // namespace

TEST_CASE("updates are ordered by transmit count plus a priority penalty and then newest first") {
  dissemination queue(unlimited_bytes, 100);
  queue.enqueue(make_update(1), broadcast_priority::registration, 9);
  queue.enqueue(make_update(2), broadcast_priority::join, 9);
  queue.enqueue(make_update(3, state::dead), broadcast_priority::failure, 9);
  queue.enqueue(make_update(4), broadcast_priority::refutation, 9);
  CHECK(send_packet(queue) == std::vector<std::uint64_t>{4, 3, 2, 1});
  queue.enqueue(make_update(5), broadcast_priority::join, 9);
  queue.enqueue(make_update(6), broadcast_priority::join, 9);
  CHECK(send_packet(queue) == std::vector<std::uint64_t>{4, 3, 6, 5, 2, 1});
}

TEST_CASE("a burst of urgent updates delays a registration but does not starve it") {
  dissemination queue(unlimited_bytes, 1000);
  std::uint64_t next_node = 100;
  const auto send_during_burst = [&] {
    for (int k = 0; k < 3; ++k)
      queue.enqueue(make_update(next_node++, state::suspect), broadcast_priority::failure, 13);
    return send_packet(queue, 10 * size_bound(make_update(999)));
  };
  for (int packets = 0; packets < 100; ++packets) send_during_burst();
  REQUIRE(send_during_burst().size() == 10);
  queue.enqueue(make_update_with_services(50, 0), broadcast_priority::registration, 13);
  const auto has_registration = [](const std::vector<std::uint64_t>& packet) {
    return std::find(packet.begin(), packet.end(), 50) != packet.end();
  };
  // A packet with space for only three updates is filled with suspicions, which have a higher priority than
  // node 50's service list (its registration).
  CHECK_FALSE(has_registration(send_packet(queue, 3 * size_bound(make_update(999)))));
  int packets = 0, transmissions = 0;
  for (; packets < 10; ++packets) transmissions += has_registration(send_during_burst()) ? 1 : 0;
  CHECK(transmissions >= 2);
}

TEST_CASE("retired updates are resent newest first and only a limited number of times") {
  dissemination queue(unlimited_bytes, 100);
  for (std::uint64_t node = 1; node <= 30; ++node) {
    queue.enqueue(make_update(node, node == 30 ? state::suspect : state::alive), broadcast_priority::join, 2);
    send_packet(queue);
    send_packet(queue);
  }
  REQUIRE(queue.empty());
  const auto send_retired = [&](std::size_t bytes, node_id receiver = {}) {
    std::vector<update> updates;
    queue.append_retired(bytes, receiver, updates);
    std::vector<std::uint64_t> nodes;
    for (const auto& member_update : updates) nodes.push_back(member_update.subject.node.value);
    return nodes;
  };
  const auto update_bytes = size_bound(make_update(999));
  // Two updates are skipped: the one about node 30, because suspicions are never resent, and the one about
  // node 28, because that node is the receiver.
  CHECK(send_retired(3 * update_bytes, {28}) == std::vector<std::uint64_t>{29, 27, 26});
  CHECK(send_retired(unlimited_bytes).size() == 16);
  // The updates about nodes 29, 27 and 26 have reached the limit of two resends.
  CHECK(send_retired(unlimited_bytes).size() == 13);
  CHECK(send_retired(unlimited_bytes).empty());
  queue.enqueue(make_update(7), broadcast_priority::join, 1);
  send_packet(queue);
  // A new update about node 7 replaces the earlier one, which is therefore no longer resent.
  queue.enqueue(make_update(7, state::dead), broadcast_priority::failure, 1);
  CHECK(send_retired(unlimited_bytes).empty());
  send_packet(queue);
  CHECK(send_retired(unlimited_bytes) == std::vector<std::uint64_t>{7});
}

TEST_CASE("an update leaves the queue when it reaches its transmit limit") {
  dissemination queue(unlimited_bytes, 100);
  queue.enqueue(make_update(1), broadcast_priority::join, 3);
  for (int i = 0; i < 3; ++i) CHECK(send_packet(queue).size() == 1);
  CHECK(queue.empty());
  CHECK(send_packet(queue).empty());
}

TEST_CASE("updates that do not fit in one packet are sent in the next") {
  dissemination queue(unlimited_bytes, 100);
  for (std::uint64_t node = 1; node <= 10; ++node)
    queue.enqueue(make_update(node), broadcast_priority::join, 1);
  const auto packet_bytes = 4 * size_bound(make_update(999));
  std::set<std::uint64_t> sent_nodes;
  for (const auto expected : {4, 4, 2}) {
    const auto nodes = send_packet(queue, packet_bytes + 7);
    CHECK(nodes.size() == static_cast<std::size_t>(expected));
    sent_nodes.insert(nodes.begin(), nodes.end());
  }
  CHECK(sent_nodes.size() == 10);
  CHECK(queue.empty());
}

TEST_CASE("a newer update replaces the older one with a new transmit limit and the higher priority") {
  dissemination queue(unlimited_bytes, 100);
  queue.enqueue(make_update(1, state::suspect), broadcast_priority::failure, 2);
  CHECK(send_packet(queue).size() == 1);
  queue.enqueue(make_update(1), broadcast_priority::join, 2);
  queue.enqueue(make_update(2), broadcast_priority::join, 2);
  std::vector<update> updates;
  queue.append_pending(unlimited_bytes, {}, updates);
  REQUIRE(updates.size() == 2);
  CHECK(updates[0].subject.node == node_id{1});
  CHECK(updates[0].state == state::alive);
  CHECK(queue.size() == 2);
}

TEST_CASE("an oversized registration is omitted from its update but its version is kept") {
  dissemination queue(500, 100);
  queue.enqueue(make_update_with_services(1, 50), broadcast_priority::join, 1);
  queue.enqueue(make_update_with_services(2, 2), broadcast_priority::join, 1);
  std::vector<update> updates;
  queue.append_pending(500, {}, updates);
  REQUIRE(updates.size() == 2);
  CHECK(updates[0].registration);
  CHECK_FALSE(updates[1].registration);
  CHECK(updates[1].registration_version == 1);
}

TEST_CASE("a queued registration is kept if a newer update has only its version") {
  dissemination queue(unlimited_bytes, 100);
  queue.enqueue(make_update_with_services(1, 1), broadcast_priority::join, 1);
  auto newer_update = make_update(1);
  newer_update.incarnation = 1;
  newer_update.registration_version = 1;
  queue.enqueue(newer_update, broadcast_priority::join, 1);
  std::vector<update> updates;
  queue.append_pending(unlimited_bytes, {}, updates);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].incarnation == 1);
  CHECK(updates[0].registration);
}

TEST_CASE("a packet omits duplicate updates and an alive update about its receiver") {
  dissemination queue(unlimited_bytes, 100);
  queue.enqueue(make_update(1), broadcast_priority::join, 5);
  queue.enqueue(make_update(2, state::suspect), broadcast_priority::failure, 5);
  CHECK(send_packet(queue, unlimited_bytes, {1}) == std::vector<std::uint64_t>{2});
  std::vector<update> updates{make_update(2, state::suspect)};
  queue.append_pending(unlimited_bytes, {2}, updates);
  CHECK(updates.size() == 2);
}

TEST_CASE("a full queue drops the update with the lowest priority and counts the drop") {
  dissemination queue(unlimited_bytes, 3);
  queue.enqueue(make_update(1), broadcast_priority::incarnation, 9);
  queue.enqueue(make_update(2), broadcast_priority::join, 9);
  queue.enqueue(make_update(3), broadcast_priority::join, 9);
  queue.enqueue(make_update(4, state::dead), broadcast_priority::failure, 9);
  CHECK(send_packet(queue) == std::vector<std::uint64_t>{4, 3, 2});
  queue.enqueue(make_update(5), broadcast_priority::incarnation, 9);
  CHECK(queue.size() == 3);
  CHECK_FALSE(queue.contains({5}));
  CHECK(queue.dropped() == 2);
}
