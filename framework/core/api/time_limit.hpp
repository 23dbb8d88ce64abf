// The time limit of hooks and timer runs, which have no caller whose deadline would end them.
#pragma once

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/time.hpp>

#include "runtime/clock.hpp"

namespace troupe {

/// Returns the time that is `delay` from now, or `never` if that would overflow.
inline time_point time_after(duration delay) {
  const auto now = runtime::now();
  return now + std::clamp<duration>(delay, duration::zero(), never - now);
}

/// Returns the default time limit for one run of periodic work. The minimum keeps a slow call or a short
/// pause of the process from ending the runs of a frequent timer.
inline duration default_run_timeout(duration period) { return std::max<duration>(period, 10s); }

/// Returns an error that names the work by `subject`, and the `setting` that holds the limit.
inline std::runtime_error time_limit_error(duration limit, const char* subject, const char* setting) {
  return std::runtime_error(std::string(subject) + " did not finish within " + format_duration(limit) + " (" +
                            setting + ")");
}

/// Awaits `work`. After `limit`, destroys it and throws a `time_limit_error`.
inline task<> run_within(duration limit, task<> work, const char* subject, const char* setting) {
  const auto outcome = co_await with_timeout(limit, std::move(work)).result();
  if (!outcome) throw time_limit_error(limit, subject, setting);
}

}  // namespace troupe
