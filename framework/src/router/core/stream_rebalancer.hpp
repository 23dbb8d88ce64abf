// Which of the open streams go to a replica that was added, and when.
//
// A router sees its own streams alone, and often has one of a service. So each stream decides for itself, by
// a throw of as many sides as there are replicas now: of all routers' together the new one gets its share.
// Each goes at its own moment, so that they do not all arrive at once.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

namespace troupe::router {

/// How long after the replica was added a stream goes there, less than `within`; nothing: it stays where it
/// is. `replicas`: how many there are with the new one, at least 1.
inline std::optional<duration> joins_after(std::uint32_t replicas, duration within, random_source& random) {
  if (within <= duration{0} || random.below(replicas) != 0) return std::nullopt;
  return std::chrono::duration_cast<duration>(within * random.unit());
}

}  // namespace troupe::router
