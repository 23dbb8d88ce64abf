// When a virtual actor's timer or reminder fires.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe {

/// What becomes of the times that have passed while nobody could fire it. Stores have the numbers.
enum class missed : std::uint8_t {
  once = 0,  // it fires once for all of them
  each = 1,  // for each of them
  skip = 2,  // not where it would be more than 5 s late
};

struct schedule {
  duration after{0};  // from now
  duration every{0};  // from then on, at least 1 ms; 0: not again
  troupe::missed missed = missed::once;
};

}  // namespace troupe
