// Indirect probes (SWIM's ping-req, section 3): pings a target on behalf of another member, the requester,
// whose own ping went unanswered.
//
// This node forwards the target's ack to the requester. If no ack arrives in time, this node sends a nack
// (Lifeguard), which lets the requester distinguish a failed target from a problem with its own network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/message.hpp"

namespace troupe::membership {

struct swim_context;

class indirect_probes {
 public:
  /// The limit on concurrent indirect probes. Further requests are dropped and counted.
  static constexpr std::size_t max_in_flight = 1024;

  /// Pings the target of `request` on behalf of the member at `reply_to`. An invalid request is counted as an
  /// ignored packet.
  void accept(const packet& request, const endpoint& reply_to, const swim_context& context);
  /// If `ack` belongs to an indirect probe, forwards it to the requester and returns true.
  bool forward_ack(const packet& ack, const swim_context& context);
  /// Sends the nacks that are due and discards expired probes.
  void tick(const swim_context& context);
  void clear() { in_flight_.clear(); }
  time_point next_deadline() const { return next_timeout_; }
  std::size_t size() const { return in_flight_.size(); }

 private:
  struct pending_probe {
    identity target;
    identity requester;
    endpoint requester_address;
    std::uint64_t requester_sequence = 0;
    time_point nack_at;  // `never` once the nack has been sent
    time_point deadline;
  };

  static void respond(const pending_probe& probe, packet_kind kind, const swim_context& context);

  std::map<std::uint64_t, pending_probe> in_flight_;  // keyed by the sequence number of this node's ping
  time_point next_timeout_ = never;
};

}  // namespace troupe::membership
