// The network model of the membership simulator. It decides whether a packet or a stream message is
// delivered, and with what delay.
//
// Any number of faults can be active on top of the normal network conditions. Faults that cut links, or that
// cause loss to specific peers, are evaluated for every packet. All other faults are folded into per-node
// loss rates and delays, so they add no cost per packet. Streams behave like TCP: packet loss delays them
// through retransmissions with exponential backoff, and persistent loss breaks them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <troupe/random.hpp>

#include "scenario.hpp"

namespace troupe::simulator {

class network {
 public:
  network(const network_conditions& conditions, std::uint64_t seed);

  /// Increases the number of nodes to `nodes`.
  void grow(std::size_t nodes);
  /// Replaces the active faults, which add to the network's baseline loss and delay. REQUIRES: each fault is
  /// of kind `loss`, `delay` or `cut`.
  void set_faults(std::span<const fault> faults);

  struct delivery {
    bool is_delivered = false;
    bool is_duplicated = false;
    duration delay{0};
    duration duplicate_delay{0};  // only set if `is_duplicated`
  };
  delivery route_packet(std::uint32_t from, std::uint32_t to);
  /// Returns the latency of one TCP message, excluding transmission time, or nullopt if the connection
  /// breaks.
  std::optional<duration> stream_delay(std::uint32_t from, std::uint32_t to);

  bool is_cut(std::uint32_t from, std::uint32_t to) const;
  /// Returns true if both nodes exist, and most packets arrive in each direction.
  bool are_linked(std::uint32_t a, std::uint32_t b) const;
  /// Returns true if the node cannot receive packets from any other node.
  bool is_isolated(std::uint32_t node) const;
  /// Returns true if any fault is active, or if the network loses or reorders packets even without faults.
  bool is_disturbed() const { return disturbed_; }
  /// Returns the maximum one-way delay, excluding delay faults.
  duration max_delay() const {
    return conditions_.max_delay + (conditions_.reordered > 0 ? conditions_.reorder_delay : duration{0});
  }

  /// Counts of the faults that actually occurred.
  struct counters {
    std::uint64_t lost = 0, cut = 0, reordered = 0, duplicated = 0, streams_broken = 0;
  };
  const counters& stats() const { return stats_; }

 private:
  /// The links between two sets of nodes that a fault affects.
  struct link_set {
    std::vector<std::uint8_t> nodes, peers;  // flags indexed by node; an empty `peers` means all other nodes
    fault_direction direction = fault_direction::both;
    double loss_rate = 1;
    bool contains(std::uint32_t from, std::uint32_t to) const;
  };

  double loss_rate_between(std::uint32_t from, std::uint32_t to) const;
  link_set links_of(const fault& spec) const;
  void fold_fault(const fault& spec);
  void update_isolated();

  network_conditions conditions_;
  random_source random_;
  std::size_t node_count_ = 0;
  std::vector<fault> active_faults_;
  std::vector<link_set> cuts_, losses_;
  double base_loss_ = 0;
  /// Loss rates of outgoing and incoming packets, indexed by node.
  std::vector<double> outgoing_loss_, incoming_loss_;
  std::vector<duration> outgoing_delay_, incoming_delay_;  // per-node additional delays
  std::vector<std::uint8_t> isolated_;
  bool disturbed_ = false, has_node_faults_ = false;
  counters stats_;
};

}  // namespace troupe::simulator
