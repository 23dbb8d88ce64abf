// Membership tests on a faulty network: a partition, one-way packet loss, and a lossy link. The nodes use
// real sockets in network namespaces, and must recover without a manual rejoin.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/node.hpp>

#include "end_to_end/partition/private_network.hpp"
#include "net/security/key.hpp"
#include "support/skip.hpp"

namespace {

using namespace std::chrono_literals;
using state = troupe::member_state;
using troupe::test::private_network;
using clock_type = std::chrono::steady_clock;

/// A cluster with one node on each host of a virtual network. All nodes join through the first one.
class networked_cluster {
 public:
  explicit networked_cluster(std::size_t hosts) : network_(hosts) {
    for (std::size_t i = 0; i < hosts; ++i) {
      const auto options = options_of(i);
      network_.run_on(i, [&] { nodes_.push_back(std::make_unique<troupe::node>(options)); });
    }
    REQUIRE(eventually(20s, [this] { return all_see_each_other(state::alive); }));
  }

  troupe::node_options options_of(std::size_t host) const {
    troupe::node_options options;
    options.name = name_of(host);
    options.cluster = "town";
    options.listen = private_network::address_of(host) + ":7000";
    options.cluster_key = key_;
    options.profile = troupe::membership_profile::local;
    options.log.level = "off";
    options.pool_threads = 1;
    if (host > 0) options.join = {private_network::address_of(0) + ":7000"};
    return options;
  }

  const private_network& network() const { return network_; }
  static std::string name_of(std::size_t host) { return "host-" + std::to_string(host); }

  /// Returns the state of `subject` according to `observer`, or `left` if the observer does not know it.
  state state_seen_by(std::size_t observer, std::size_t subject) const {
    for (const auto& member : nodes_[observer]->members())
      if (member.name == name_of(subject)) return member.state;
    return state::left;
  }

  bool all_see_each_other(state expected) const {
    return all_see(0, nodes_.size(), 0, nodes_.size(), expected);
  }
  /// Returns true if every node in [first, last) sees every other node in [other_first, other_last) as
  /// `expected`.
  bool all_see(std::size_t first, std::size_t last, std::size_t other_first, std::size_t other_last,
               state expected) const {
    for (auto i = first; i < last; ++i)
      for (auto j = other_first; j < other_last; ++j)
        if (i != j && state_seen_by(i, j) != expected) return false;
    return true;
  }

  template <class Condition>
  static bool eventually(std::chrono::milliseconds timeout, Condition condition) {
    const auto deadline = clock_type::now() + timeout;
    while (!condition()) {
      if (clock_type::now() > deadline) return false;
      std::this_thread::sleep_for(10ms);
    }
    return true;
  }

  /// Returns the node name of each "died" event that `observer` has recorded.
  std::vector<std::string> deaths_seen_by(std::size_t observer) const {
    const auto& node = *nodes_[observer];
    const auto reply =
        node.client<troupe::admin::Admin>().events(0).to_node(node.self().node).result().wait();
    REQUIRE_MESSAGE(reply, (reply ? "" : reply.error().explain()));
    std::vector<std::string> names;
    for (const auto event : reply->getEvents())
      if (event.getKind() == "died") names.emplace_back(event.getName().cStr());
    return names;
  }

 private:
  std::string key_ = troupe::security::key::generate().to_text();
  private_network network_;
  std::vector<std::unique_ptr<troupe::node>> nodes_;
};

double seconds_since(clock_type::time_point start) {
  return std::chrono::duration<double>(clock_type::now() - start).count();
}

}  // namespace

TEST_CASE("the two halves of a cluster merge by themselves after a partition heals") {
  const auto reason = private_network::unavailable_reason();
  SKIP_UNLESS(!reason, "network namespaces: " + *reason);
  const networked_cluster cluster(6);
  cluster.network().split_from(3);
  REQUIRE(networked_cluster::eventually(30s, [&] {
    return cluster.all_see(0, 3, 3, 6, state::dead) && cluster.all_see(3, 6, 0, 3, state::dead);
  }));
  CHECK(cluster.all_see(0, 3, 0, 3, state::alive));
  CHECK(cluster.all_see(3, 6, 3, 6, state::alive));
  cluster.network().heal();
  const auto healed_at = clock_type::now();
  CHECK(networked_cluster::eventually(20s, [&] { return cluster.all_see_each_other(state::alive); }));
  std::printf("healed after %.2f s\n", seconds_since(healed_at));
}

TEST_CASE("a node that receives no packets is the only one declared dead and later rejoins") {
  const auto reason = private_network::unavailable_reason();
  SKIP_UNLESS(!reason, "network namespaces: " + *reason);
  const networked_cluster cluster(6);
  cluster.network().set_packet_loss(5, private_network::direction::to_host, 1);
  const auto loss_started_at = clock_type::now();
  REQUIRE(networked_cluster::eventually(30s, [&] { return cluster.all_see(0, 5, 5, 6, state::dead); }));
  std::printf("declared dead after %.2f s\n", seconds_since(loss_started_at));
  // Host 5 cannot receive but can still send, so give it time to wrongly report the others as failed.
  std::this_thread::sleep_for(3s);
  cluster.network().set_packet_loss(5, private_network::direction::to_host, 0);
  const auto restored_at = clock_type::now();
  CHECK(networked_cluster::eventually(20s, [&] { return cluster.all_see_each_other(state::alive); }));
  std::printf("rejoined after %.2f s\n", seconds_since(restored_at));
  for (std::size_t i = 0; i < 5; ++i)
    for (const auto& name : cluster.deaths_seen_by(i)) CHECK(name == networked_cluster::name_of(5));
}

TEST_CASE("a node cannot join from another host with a loopback address or one that no host has") {
  const auto reason = private_network::unavailable_reason();
  SKIP_UNLESS(!reason, "network namespaces: " + *reason);
  const networked_cluster cluster(2);
  for (const auto& address : {std::string("127.0.0.1:0"), private_network::address_of(99) + ":0"}) {
    CAPTURE(address);
    auto options = cluster.options_of(2);
    options.listen = "0.0.0.0:0";
    options.advertise = address;
    std::unique_ptr<troupe::node> misplaced;
    cluster.network().run_on(1, [&] { misplaced = std::make_unique<troupe::node>(options); });
    CHECK_FALSE(networked_cluster::eventually(
        2s, [&] { return misplaced->joined() || cluster.state_seen_by(0, 2) != state::left; }));
  }
}

TEST_CASE("no node is declared dead when one node loses a fifth of its packets") {
  const auto reason = private_network::unavailable_reason();
  SKIP_UNLESS(!reason, "network namespaces: " + *reason);
  const networked_cluster cluster(6);
  cluster.network().set_packet_loss(5, private_network::direction::to_host, .2);
  cluster.network().set_packet_loss(5, private_network::direction::from_host, .2);
  std::this_thread::sleep_for(15s);
  for (std::size_t i = 0; i < 6; ++i) {
    const auto dead = cluster.deaths_seen_by(i);
    CHECK_MESSAGE(dead.empty(),
                  "host-" << i << " saw this node declared dead: " << (dead.empty() ? "" : dead.front()));
  }
  cluster.network().set_packet_loss(5, private_network::direction::to_host, 0);
  cluster.network().set_packet_loss(5, private_network::direction::from_host, 0);
  CHECK(networked_cluster::eventually(10s, [&] { return cluster.all_see_each_other(state::alive); }));
}
