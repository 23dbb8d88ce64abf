// Helpers for the SWIM tests: factories for membership updates, and queries on the `actions` that the state
// machine requests. Tests refer to nodes by number; the number is also the node id.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "membership/swim/actions.hpp"
#include "membership/swim/message.hpp"

namespace troupe::membership {

constexpr time_point start{};

/// Returns the address 10.x.y.z:7000, where x.y.z are the low three bytes of `node`.
inline endpoint address_of(std::uint64_t node) {
  endpoint address = *parse_endpoint("10.0.0.0:7000");
  for (std::size_t i = 15; i > 12; --i, node >>= 8) address.address[i] = static_cast<std::uint8_t>(node);
  return address;
}

inline identity identity_of(std::uint64_t node, std::uint64_t epoch_number = 10) {
  return {{node}, {epoch_number}};
}

inline update make_update(std::uint64_t node, state member_state = state::alive,
                          std::uint64_t incarnation = 0, std::uint64_t epoch_number = 10) {
  update member_update;
  member_update.subject = identity_of(node, epoch_number);
  member_update.incarnation = incarnation;
  member_update.state = member_state;
  member_update.mode = mode::ready;
  member_update.attributes = make_attributes("node-" + std::to_string(node), address_of(node));
  return member_update;
}

/// Returns an update in which `reporter` claims that `node` is in `member_state`, normally suspect or dead.
inline update make_report(std::uint64_t node, state member_state, std::uint64_t reporter,
                          std::uint64_t incarnation = 0) {
  auto member_update = make_update(node, member_state, incarnation);
  member_update.reporter = {reporter};
  return member_update;
}

/// Like `make_report`, but also sets the reporter's local health score. A higher score means less healthy.
inline update make_report_with_health(std::uint64_t node, state member_state, std::uint64_t reporter,
                                      std::uint8_t health) {
  auto member_update = make_report(node, member_state, reporter);
  member_update.reporter_health = health;
  return member_update;
}

/// Returns an update in which `node` advertises one service. `version` is the version of its service list.
inline update make_service_update(std::uint64_t node, std::uint64_t version, const std::string& service) {
  auto member_update = make_update(node);
  member_update.registration_version = version;
  member_update.registration =
      std::make_shared<const registration>(registration{version, "", {{service, 1, 100}}});
  return member_update;
}

using event_kinds = std::vector<event_kind>;

inline event_kinds kinds_of(const std::vector<event>& events) {
  event_kinds kinds;
  for (const auto& member_event : events) kinds.push_back(member_event.kind);
  return kinds;
}
inline event_kinds kinds_of(const actions& out) { return kinds_of(out.events); }

inline std::vector<packet> sent_packets(const actions& out, packet_kind kind) {
  std::vector<packet> packets;
  for (const auto& outgoing : out.packets)
    if (outgoing.payload.kind == kind) packets.push_back(outgoing.payload);
  return packets;
}

/// Returns the update about node `subject` in `message`, or null if it has none.
inline const update* find_update(const packet& message, std::uint64_t subject) {
  for (const auto& member_update : message.updates)
    if (member_update.subject.node.value == subject) return &member_update;
  return nullptr;
}

inline bool has_sync_request(const actions& out, std::uint64_t peer) {
  return std::find(out.syncs.begin(), out.syncs.end(), address_of(peer)) != out.syncs.end();
}

/// A predicate for `swim_fixture::run` that leaves every ping unacknowledged.
inline constexpr auto no_responses = [](std::uint64_t) { return false; };

}  // namespace troupe::membership
