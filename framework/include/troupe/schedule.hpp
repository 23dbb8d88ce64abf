// The schedule of a virtual actor's timer or reminder.
//
//   set_timer("flush", {.delay = 5s});                       // once, in 5 s
//   set_reminder("interest", {.delay = 1h, .period = 24h});  // in 1 h, then daily
#pragma once

#include <cstdint>
#include <string>

#include <troupe/time.hpp>

namespace troupe {

/// What to do about firings that were missed, for example while the actor's node was down. The numbers are
/// persisted in stores.
enum class missed_policy : std::uint8_t {
  coalesce = 0,  // fire once for all missed firings
  catch_up = 1,  // fire once for each missed firing
  skip = 2,      // drop firings that would be more than 5 s late
};

struct schedule {
  saturated_duration delay{};   // time until the first firing
  saturated_duration period{};  // time between firings, at least 1 ms; 0 fires only once
  troupe::missed_policy missed = missed_policy::coalesce;
};

/// One firing of a reminder, as passed to `virtual_actor::on_reminder`.
struct reminder {
  std::string name;
  std::string payload;  // the bytes that were passed to `set_reminder`
  /// One more than the failed attempts of this firing. An attempt that lost its node is not counted, so even
  /// attempt 1 can be a repetition.
  std::uint32_t attempt = 1;
};

}  // namespace troupe
