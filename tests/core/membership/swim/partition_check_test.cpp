// Tests for the partition check, in which a node pings all members to learn which of them it can reach. They
// cover the rounds of pings and the conditions for a conclusive result.
#include "membership/swim/partition_check.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

std::vector<identity> identities_up_to(std::uint64_t last) {
  std::vector<identity> identities;
  for (std::uint64_t node = 1; node <= last; ++node) identities.push_back(identity_of(node));
  return identities;
}

/// Runs a complete check of nodes 1 through `last`. `responds(node, n)` decides whether a node acknowledges
/// its n-th ping, counting from 1.
template <class Responds>
partition_check run_check(std::uint64_t last, Responds&& responds) {
  partition_check check;
  check.begin(identities_up_to(last), 500ms, start);
  std::map<identity, int> ping_counts;
  std::uint64_t sequence = 1000;
  while (!check.is_finished()) {
    const auto first_sequence = sequence;
    for (const auto peer : check.next_batch(64, first_sequence, 200ms, check.next_deadline()))
      if (responds(peer.node.value, ++ping_counts[peer])) check.receive_ack(peer, sequence++);
    sequence = std::max(sequence, first_sequence + 1);
  }
  return check;
}

}  // namespace

TEST_CASE("a partition check pings a sample and then all members and then retries twice with controls") {
  partition_check check;
  CHECK_FALSE(check.is_active());
  CHECK(check.next_deadline() == never);
  check.begin(identities_up_to(3), 500ms, start);
  CHECK(check.next_deadline() == start);
  CHECK(check.next_batch(64, 1000, 200ms, start) == identities_up_to(3));
  CHECK(check.is_sampling());
  CHECK(check.sample_count() == 3);
  CHECK(check.next_deadline() == start + 500ms);
  check.receive_ack(identity_of(2), 1001);
  check.receive_ack(identity_of(3), 999);   // ignored: the ping predates the check
  check.receive_ack({{1}, {99}}, 1001);     // ignored: from a different run of node 1
  check.receive_ack(identity_of(4), 1001);  // ignored: node 4 is not being checked
  CHECK(check.sample_responders() == std::vector<node_id>{{2}});
  CHECK(check.next_batch(64, 1003, 200ms, start + 500ms) ==
        std::vector{identity_of(2), identity_of(1), identity_of(3)});
  CHECK_FALSE(check.is_sampling());
  check.receive_ack(identity_of(2), 1003);
  CHECK(check.next_batch(64, 1006, 200ms, start + 1s) ==
        std::vector{identity_of(2), identity_of(1), identity_of(3)});
  check.receive_ack(identity_of(2), 1005);  // a late ack from the previous round
  CHECK_FALSE(check.is_finished());
  CHECK_FALSE(check.is_conclusive());
  check.receive_ack(identity_of(2), 1006);
  CHECK(check.next_batch(64, 1009, 200ms, start + 1500ms).empty());
  CHECK(check.is_finished());
  CHECK(check.is_conclusive());
  CHECK(check.responder_count() == 1);
  CHECK(check.unresponsive() == std::vector{identity_of(1), identity_of(3)});

  partition_check large_check;
  large_check.begin(identities_up_to(100), 500ms, start);
  CHECK(large_check.next_batch(64, 1000, 200ms, start).size() == partition_check::sample_size);
  CHECK(large_check.next_batch(64, 1100, 200ms, start + 500ms).size() == 64);
  CHECK(large_check.next_deadline() == start + 700ms);
  CHECK(large_check.next_batch(64, 1200, 200ms, start + 700ms).size() == 20);
  CHECK(large_check.next_deadline() == start + 1200ms);
  large_check.reset();
  CHECK(large_check.next_deadline() == never);

  CHECK_FALSE(partition_check::is_needed(1, 4));
  CHECK_FALSE(partition_check::is_needed(3, 24));
  CHECK(partition_check::is_needed(3, 23));
  CHECK_FALSE(partition_check::is_needed(50, 200));
  CHECK(partition_check::is_needed(51, 200));
  large_check.begin(identities_up_to(100), 500ms, start);
  large_check.next_batch(64, 1000, 200ms, start);
  for (std::uint64_t node = 1; node <= 12; ++node) {
    CHECK_FALSE(large_check.is_sample_healthy());
    large_check.receive_ack(identity_of(node), 1000);
  }
  CHECK(large_check.is_sample_healthy());
}

TEST_CASE("a partition check is conclusive after a clean partition but not under random packet loss") {
  CHECK(run_check(1000, [](auto node, int) { return node <= 20; }).is_conclusive());
  CHECK(run_check(1000, [](auto node, int) { return node <= 20; }).unresponsive().size() == 980);
  CHECK(run_check(9, [](auto node, int) { return node == 4; }).is_conclusive());
  CHECK_FALSE(run_check(1000, [](auto, int) { return false; }).is_conclusive());
  random_source random(7);
  int false_positives = 0;
  for (const std::uint64_t peer_count : {6, 9, 19, 99, 999})
    for (const double ack_rate : {.05, .1, .2, .5, .8})
      for (int k = 0; k < 20; ++k)
        false_positives +=
            run_check(peer_count, [&](auto, int) { return random.uniform() < ack_rate; }).is_conclusive() ? 1
                                                                                                          : 0;
  CHECK(false_positives <= 5);  // out of 500 checks
  // The check is also inconclusive if a partition heals or begins while it runs.
  CHECK_FALSE(run_check(1000, [](auto, int round) { return round == 2; }).is_conclusive());
  CHECK_FALSE(
      run_check(1000, [](auto node, int round) { return round == 1 && node <= 448; }).is_conclusive());
}
