// A test fixture for a single component of the SWIM state machine. It provides a `swim_context` in virtual
// time, without the `swim` class that normally coordinates the components.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "membership/swim/swim_context.hpp"
#include "swim_test_helpers.hpp"

namespace troupe::membership {

/// A fixture for testing one SWIM component. The local node is node 1, with a start timestamp (epoch) of 10.
/// It is the only member until the test adds others.
struct component_fixture {
  explicit component_fixture(const options& config = {}) : settings(config) {
    member_record local_record;
    local_record.id = identity_of(1);
    local_record.attributes = make_attributes("node-1", address_of(1));
    table.insert(std::move(local_record), random);
  }

  options settings;
  random_source random{42};
  time_point now = time_point{} + 1h;
  member_table table{identity_of(1), settings.max_tombstones};
  replicated_value value;
  probe_history probes;
  local_health health{settings.max_local_health_multiplier};
  gossiper gossip{settings, now};
  sync_schedule syncs{now + 1h, now};
  event_batch events{settings, now};
  counters stats;
  std::uint64_t next_sequence = 1000;
  actions out;

  swim_context context() {
    return {settings, random, table, value,         probes, health, gossip,
            syncs,    events, stats, next_sequence, now,    out,    epoch{max_epoch_lead}};
  }
  /// Returns and clears the actions (packets to send, syncs to start) that the component has requested.
  actions take_actions() { return std::exchange(out, {}); }
  /// Removes all pending membership events from the batch and returns their kinds.
  event_kinds take_events() {
    std::vector<event> released;
    events.release_all(now, released);
    return kinds_of(released);
  }

  member_record& add_member(std::uint64_t node, state member_state = state::alive) {
    member_record record;
    record.id = identity_of(node);
    record.attributes = make_attributes("node-" + std::to_string(node), address_of(node));
    record.state = member_state;
    record.state_since = now;
    return table.insert(std::move(record), random);
  }
  /// Adds peers 2 through `last` as alive members.
  void add_peers(std::uint64_t last) {
    for (std::uint64_t node = 2; node <= last; ++node) add_member(node);
  }
  member_record& record_of(std::uint64_t node) { return *table.find({node}); }
  state state_of(std::uint64_t node) const { return table.find({node})->state; }

  /// Returns a packet whose sender is `peer`.
  static packet make_packet(std::uint64_t peer, packet_kind kind, std::vector<update> updates = {}) {
    packet incoming;
    incoming.kind = kind;
    incoming.from = identity_of(peer);
    incoming.from_address = address_of(peer);
    incoming.updates = std::move(updates);
    return incoming;
  }
  /// Returns the ack that the target of `ping` would send.
  static packet make_ack(const packet& ping) {
    auto ack = make_packet(ping.target.node.value, packet_kind::ack);
    ack.from = ack.target = ping.target;
    ack.sequence = ping.sequence;
    return ack;
  }
  /// Records one successful direct probe for each of the nodes `first` through `last`.
  void record_probes(std::uint64_t first, std::uint64_t last) {
    for (auto node = first; node <= last; ++node) probes.record({node}, probe_outcome::direct, now);
  }
};

}  // namespace troupe::membership
