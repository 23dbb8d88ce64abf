// A test fixture for the complete SWIM state machine. It runs one node in virtual time, and the test plays
// the role of all other members.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/traffic_policy/revisions.hpp"
#include "membership/swim/swim.hpp"
#include "swim_test_helpers.hpp"

namespace troupe::membership {

/// A fixture that runs the SWIM state machine of one node, which has id 1 and epoch (run number) 10. By
/// default, `event_interval` is zero so that tests see events without delay.
struct swim_fixture {
  explicit swim_fixture(options config = test_options()) : settings(config) {}

  static options test_options() {
    options config;
    // The value from the Lifeguard paper. It makes the expected timeouts round numbers.
    config.suspicion_multiplier = 4;
    config.death_batch_window = 1s;
    config.event_interval = 0s;
    return config;
  }

  options settings;
  time_point now{};
  std::shared_ptr<policy_store> policies = std::make_shared<policy_store>();
  swim node{settings, identity_of(1), "node-1", address_of(1), 42, now, policies};
  actions out;

  /// Returns the actions that the node has requested so far, and clears them.
  actions take_actions() { return std::exchange(out, {}); }

  /// Returns a packet whose sender is `peer`.
  packet make_packet(std::uint64_t peer, packet_kind kind, std::vector<update> updates = {}) const {
    packet incoming;
    incoming.kind = kind;
    incoming.from = identity_of(peer);
    incoming.from_address = address_of(peer);
    incoming.updates = std::move(updates);
    return incoming;
  }

  /// `receive`, `gossip`, `ping` and `ack` deliver a packet to the node under test.
  void receive(const packet& incoming) { node.receive(incoming, incoming.from_address, now, out); }
  void gossip(std::uint64_t peer, std::vector<update> updates) {
    receive(make_packet(peer, packet_kind::gossip, std::move(updates)));
  }
  void ping(std::uint64_t peer, std::vector<update> updates = {}) {
    auto incoming = make_packet(peer, packet_kind::ping, std::move(updates));
    incoming.target = identity_of(1);
    incoming.sequence = 77;
    receive(incoming);
  }
  /// Completes a push-pull sync in which `peer` sends `members`.
  void sync_from(std::uint64_t peer, std::vector<update> members) {
    sync_message opening;
    auto session = node.begin_sync(address_of(peer), opening);
    sync_message message;
    message.from = identity_of(peer);
    message.updates = std::move(members);
    CHECK(node.receive_sync(session, message, now, out));
    session.finish();
    node.end_sync(session);
  }

  /// Adds peers 2 through `last` as alive members, and discards the resulting actions.
  void add_peers(std::uint64_t last) {
    std::vector<update> updates;
    for (std::uint64_t peer = 2; peer <= last; ++peer) updates.push_back(make_update(peer));
    sync_from(2, updates);
    out.clear();
  }

  /// Advances time by `run_time` and runs the node's timers. A ping is acknowledged immediately if
  /// `responds(node number of the target)` returns true.
  template <class Responds>
  void run(duration run_time, Responds&& responds) {
    const auto end = now + run_time;
    while (node.next_deadline() <= end) {
      now = std::max(now, node.next_deadline());
      const auto first_new_packet = out.packets.size();
      node.tick(now, out);
      for (auto i = first_new_packet; i < out.packets.size(); ++i) {
        const auto outgoing = out.packets[i].payload;
        if (outgoing.kind == packet_kind::ping && responds(outgoing.target.node.value))
          ack(outgoing, digest());
      }
    }
    now = end;
  }
  /// Advances time by `run_time` and acknowledges every ping.
  void run(duration run_time) {
    run(run_time, [](std::uint64_t) { return true; });
  }

  void ack(const packet& ping, std::uint64_t digest = 0) {
    auto response = make_packet(ping.target.node.value, packet_kind::ack);
    response.from = response.target = ping.target;
    response.sequence = ping.sequence;
    response.digest = digest;
    receive(response);
  }

  /// Returns the hash of the node's member list, which it obtains by pinging the node as node 200 and reading
  /// the ack.
  std::uint64_t digest() {
    auto incoming = make_packet(200, packet_kind::ping);
    incoming.target = identity_of(1);
    actions scratch;
    node.receive(incoming, incoming.from_address, now, scratch);
    return scratch.packets.at(0).payload.digest;
  }

  /// Advances time until the node sends a ping, and returns that ping.
  packet next_probe() {
    for (;;) {
      now = std::max(now, node.next_deadline());
      const auto first_new_packet = out.packets.size();
      node.tick(now, out);
      for (auto i = first_new_packet; i < out.packets.size(); ++i)
        if (out.packets[i].payload.kind == packet_kind::ping) return out.packets[i].payload;
    }
  }

  /// Makes `reporter` gossip that the `subjects` are suspect and, after the minimum timeout, that they are
  /// dead.
  void report_dead(const std::vector<std::uint64_t>& subjects, std::uint64_t reporter) {
    for (const auto subject : subjects) gossip(reporter, {make_report(subject, state::suspect, reporter)});
    run(suspicion_bounds_for(settings, node.members().size()).min_timeout);
    for (const auto subject : subjects) gossip(reporter, {make_report(subject, state::dead, reporter)});
  }

  state state_of(std::uint64_t peer) const { return node.members().find({peer})->state; }
  bool has_member(std::uint64_t peer) const { return node.members().contains({peer}); }
};

}  // namespace troupe::membership
