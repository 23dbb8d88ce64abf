// Timer jitter, which keeps the periodic tasks of different nodes from synchronizing.
#pragma once

#include <troupe/random.hpp>
#include <troupe/time.hpp>

namespace troupe::membership {

/// Returns a random duration within 25% of `value`.
inline duration jittered(duration value, random_source& random) {
  return from_seconds(to_seconds(value) * random.between(0.75, 1.25));
}

}  // namespace troupe::membership
