// The incidents that the demo causes one after another, such as killing or freezing a replica, and their
// measured effect on callers.
#pragma once

#include <functional>
#include <load/tracker.hpp>
#include <optional>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "fixture.hpp"

namespace troupe::demo {

struct incident {
  std::string name;                       // such as "kill"
  std::string description;                // such as "SIGKILL to shard0-1"
  load::summary before;                   // queries in the 2 s before the incident
  load::summary first_second;             // queries in the incident's first second
  load::summary during;                   // all queries during the incident
  duration added_p99{0};                  // rise in p99 latency from `before` to `first_second`; at least 0
  std::optional<duration> avoided_after;  // time until callers stopped picking the replica
  std::optional<duration> dead_after;     // time until the cluster declared the replica dead
  std::optional<duration> serving_after;  // time until the new or recovered replica was serving
  std::optional<std::uint64_t> late_bytes_sent;  // bytes sent to a replica after it had been frozen for 1 s
  std::string note;
};

/// The only node that is expected to be down when the demo ends.
inline constexpr const char* killed_node = "shard0-1";

/// A callback that `run_incidents` calls at the start of each incident, with a description to show to the
/// user.
using announce_fn = std::function<void(const std::string&)>;

/// Runs all incidents in order and returns their measurements. `length` scales how long each incident is
/// observed; most are observed for about half of `length`.
result<std::vector<incident>> run_incidents(fixture& env, duration length, const announce_fn& announce);

}  // namespace troupe::demo
