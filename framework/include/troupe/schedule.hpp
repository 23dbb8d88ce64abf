// When a virtual actor's timer or reminder fires.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe {

/// What becomes of the times that have passed while nobody could fire it. Stores have the numbers.
enum class missed_policy : std::uint8_t {
  coalesce = 0,  // it fires once for all of them
  catch_up = 1,  // for each of them
  skip = 2,      // not where it would be more than 5 s late
};

struct schedule {
  duration delay{0};   // from now
  duration period{0};  // from then on, at least 1 ms; 0: not again
  troupe::missed_policy missed = missed_policy::coalesce;
};

}  // namespace troupe
