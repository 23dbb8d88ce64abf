// What is said of one replica of a service: its number here, what changes slowly about it, and what is held
// against it.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/ids.hpp>

namespace troupe::balancing {

/// A replica's place in everything that this module keeps; stable, and used anew after a removal.
using replica_index = std::uint32_t;

/// How far away a replica is: the value of the zone term.
enum class distance : std::uint8_t { this_node, same_zone, same_region, remote };

/// What changes slowly about a replica.
struct replica_info {
  node_id node;
  std::string name;
  std::string address;
  balancing::distance distance = balancing::distance::same_zone;
  std::uint32_t weight = 100;  // for `weighted`; >= 1
};

/// Reasons not to pick a replica, as bits. The first two exclude it, the others are last resorts.
enum class health_flag : std::uint8_t {
  unreachable = 1,        // no link, or none that takes more
  absent = 2,             // the index is free
  draining = 4,           // picked when nothing else is left
  unresponsive = 8,       // its link's keep-alive went unanswered
  suspected = 16,         // membership doubts it: a term of the score
  degraded = 32,          // its network or its workers are in trouble: half of that term
  outside_aperture = 64,  // beyond this router's aperture: a reason for having no link, nothing else
  no_load_probes = 128,   // answers no probes, so that it is sent none; nothing else
};

}  // namespace troupe::balancing
