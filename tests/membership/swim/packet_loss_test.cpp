// Tests for measuring the packet loss to one peer and comparing it with this node's normal (baseline) loss to
// all peers.
#include "membership/swim/packet_loss.hpp"

#include <vector>

#include <doctest/doctest.h>

#include <troupe/membership/swim/message.hpp>

#include "membership/swim/probe_history.hpp"
#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("a peer becomes lossy at the loss threshold and recovers at half of it") {
  loss_meter meter(30);
  meter.watch({7}, start);
  CHECK(meter.next_deadline() == start);
  CHECK(meter.take_due_peer(start, 500ms) == node_id{7});
  CHECK_FALSE(meter.take_due_peer(start, 500ms));
  CHECK(meter.next_deadline() == start + 500ms);
  for (int i = 0; i < 3; ++i) meter.record_ping({7}, false, 0);
  CHECK(meter.lossy_peers().empty());
  meter.record_ping({7}, false, 0);
  CHECK(meter.lossy_peers() == std::vector<node_id>{{7}});
  for (int i = 0; i < 13; ++i) meter.record_ping({7}, true, 0);
  CHECK(meter.lossy_peers().size() == 1);
  meter.record_ping({7}, true, 0);  // 2 of the last 16 pings were lost
  CHECK(meter.lossy_peers().empty());
  CHECK(meter.next_deadline() == never);

  meter.watch({8}, start);
  for (int i = 0; i < 8; ++i) meter.record_ping({8}, i != 3, 0);
  // Only one of eight pings was lost, so the meter stops measuring node 8.
  CHECK(meter.next_deadline() == never);
  for (std::uint64_t node = 1; node < 100; ++node) meter.watch({node}, start);
  for (int round = 0; round < 4; ++round)
    for (std::uint64_t node = 1; node < 100; ++node) meter.record_ping({node}, false, 0);
  CHECK(meter.lossy_peers().size() == max_lossy_peers);
}

TEST_CASE("a peer is lossy only if its loss is well above the baseline") {
  loss_meter meter(30);
  meter.watch({7}, start);
  for (int i = 0; i < 16; ++i) meter.record_ping({7}, i % 2 == 0, .25);
  CHECK(meter.lossy_peers().empty());
  // The 50% loss to node 7 is only twice the 25% loss to all peers. That is tolerated, so the meter stops
  // measuring node 7.
  CHECK(meter.next_deadline() == never);
  meter.watch({8}, start);
  for (int i = 0; i < 7; ++i) meter.record_ping({8}, false, .25);
  CHECK(meter.lossy_peers().empty());
  // All 8 pings are now lost. The meter tolerates twice the normal loss rate of 25%, which is 4 of them. The
  // other 4 losses are enough to mark the peer as lossy.
  meter.record_ping({8}, false, .25);
  CHECK(meter.lossy_peers() == std::vector<node_id>{{8}});
  for (int i = 0; i < 8; ++i) meter.record_ping({8}, true, .25);
  CHECK(meter.lossy_peers().empty());

  probe_history history;
  CHECK_FALSE(history.has_baseline_loss());
  // Until it has enough samples, the history assumes that packet loss is frequent.
  CHECK(history.has_frequent_loss());
  for (std::uint64_t node = 1; node <= 64; ++node)
    history.record({node},
                   node % 4 == 0   ? probe_outcome::indirect
                   : node % 4 == 1 ? probe_outcome::failed
                                   : probe_outcome::direct,
                   start);
  // The baseline loss is the share of successful probes that succeeded only indirectly. Failed probes do not
  // count, because their targets may be dead.
  CHECK(history.baseline_loss() == doctest::Approx(1. / 3).epsilon(.05));
  CHECK(history.has_frequent_loss());
  for (std::uint64_t node = 1; node <= 16; ++node) history.record({node}, probe_outcome::direct, start);
  CHECK_FALSE(history.has_frequent_loss());
}
