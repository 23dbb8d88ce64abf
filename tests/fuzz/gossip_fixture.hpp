// A harness that feeds fuzzed messages to one SWIM state machine in virtual time, and checks its invariants
// after every step.
//
// An input is a sequence of records. Each record has two little-endian 16-bit fields, followed by a packet or
// a sync message. The first field is the message length in 8-byte words. The second is the delay in
// milliseconds before the message arrives. If the last record is truncated, the remaining bytes are used.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <utility>

#include "expect.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "membership/swim/swim.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe::fuzz {

struct record_header {
  std::uint16_t words = 0;
  std::uint16_t millis = 0;
};
static_assert(sizeof(record_header) == 4);

inline std::uint64_t cluster_id() { return membership::cluster_hash("fuzz"); }

/// Returns the address 10.0.0.<node>:7000.
inline endpoint address_of(std::uint8_t node) {
  return {.address = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, node}, .port = 7000};
}

/// Calls `on_record(delay in milliseconds, message bytes)` for each record in the fuzzer input `input`.
template <class Callback>
void for_each_record(std::span<const std::byte> input, Callback&& on_record) {
  while (input.size() >= sizeof(record_header)) {
    record_header header;
    std::memcpy(&header, input.data(), sizeof header);
    input = input.subspan(sizeof header);
    const auto size = std::min(input.size(), std::size_t{8} * header.words);
    on_record(header.millis, input.first(size));
    input = input.subspan(size);
  }
}

/// Runs the SWIM state machine of the node under test (node 1), which publishes two services.
class gossip_harness {
 public:
  gossip_harness() {
    core_.publish({{"shop.Cart", 1, 100}, {"shop.Payment", 2, 50}}, "zone-a", now_, actions_);
    core_.set_mode(membership::mode::ready, now_, actions_);
    check_invariants();
  }

  /// Adds a first peer through a sync, because the node ignores gossip about other members until then.
  void join() {
    const identity peer{{99}, {10}};
    const membership::update peer_update{
        .subject = peer, .attributes = membership::make_attributes("node-99", address_of(99))};
    dial();
    receive(membership::sync_message{.from = peer, .updates = {peer_update}});
    close_stream();
  }

  void advance_time(std::uint16_t millis) {
    const auto end_time = now_ + std::chrono::milliseconds(millis);
    while (core_.next_deadline() <= end_time) {
      now_ = std::max(now_, core_.next_deadline());
      core_.tick(now_, actions_);
      expect(core_.next_deadline() > now_, "no deadline is still due after a tick");
      check_invariants();
    }
    now_ = end_time;
  }

  void receive(const membership::packet& packet) {
    core_.receive(packet, packet.from_address, now_, actions_);
    check_invariants();
  }

  /// Delivers a push-pull sync message to the node under test, and opens a new sync session first if
  /// necessary. Returns the node's response, if there is one.
  std::optional<membership::sync_message> receive(const membership::sync_message& message) {
    using membership::sync_kind;
    if (!session_ || message.kind == sync_kind::open || message.kind == sync_kind::ping) {
      close_stream();
      session_.emplace(core_.serve_sync());
    }
    const auto response = core_.receive_sync(*session_, message, now_, actions_);
    check_invariants();
    if (!response || session_->is_done()) close_stream();
    if (!response || !*response) return std::nullopt;
    check_sync_message(**response);
    return **response;
  }
  /// Makes the node under test start a push-pull sync with node 2, and returns its first message. Messages
  /// passed to `receive` afterwards are treated as the responses of node 2.
  membership::sync_message dial() {
    close_stream();
    membership::sync_message opening;
    session_.emplace(core_.begin_sync(address_of(2), opening));
    check_sync_message(opening);
    return opening;
  }
  /// Ends the current push-pull sync session, if there is one.
  void close_stream() {
    if (session_) core_.end_sync(*session_);
    session_.reset();
    check_invariants();
  }

 private:
  static membership::options make_options() {
    membership::options options;
    options.max_members = 16;  // Low enough for fuzzed inputs to reach.
    return options;
  }

  static void check_sync_message(const membership::sync_message& message) {
    const auto bytes = membership::encode(message, cluster_id());
    expect(membership::size_bound(message) <= membership::max_sync_message_bytes,
           "a sync message is within the size limit");
    expect(bytes.size() <= membership::size_bound(message),
           "an encoded sync message does not exceed its size bound");
    const auto decoded = membership::decode_sync(bytes, cluster_id());
    expect(decoded && *decoded == message, "an outgoing sync message survives a round trip");
  }

  void check_invariants() {
    for (const auto& outgoing : actions_.packets) {
      const auto bytes = membership::encode(outgoing.payload, cluster_id());
      expect(bytes.size() <= options_.max_packet_bytes, "a packet is within the size limit");
      const auto decoded = membership::decode_packet(bytes, cluster_id());
      expect(decoded && decoded->updates == outgoing.payload.updates,
             "an outgoing packet survives a round trip");
    }
    actions_.clear();
    const auto& members = core_.members();
    expect(members.size() <= options_.max_members, "the number of members is within the limit");
    const auto& current = core_.self().id;
    expect(current.node == self_.node && current.epoch >= self_.epoch,
           "the node keeps its id and its epoch never decreases");
    expect(current.epoch.value < 2 * membership::max_epoch_lead, "the node's epoch is far from overflowing");
    self_ = current;
    expect(core_.self().attributes->name == "node-1", "a peer cannot change the node's name");
    expect(core_.self().registration->services.size() == 2, "a peer cannot change the node's registration");
    for (const auto& stored : core_.value().entries())
      expect(static_cast<bool>(decode_revision(*stored.bytes)), "a stored policy is within the limits");
    expect(core_.local_health() >= 0 && core_.local_health() <= options_.max_local_health_multiplier,
           "the local health score is within its bounds");
  }

  membership::options options_ = make_options();
  identity self_{{1}, {10}};
  time_point now_{};
  membership::swim core_{
      options_, self_, "node-1", address_of(1), 42, now_, std::make_shared<policy_store>()};
  membership::actions actions_;
  std::optional<membership::sync_session> session_;
};

}  // namespace troupe::fuzz
