// Converts a traffic recording to the simulator's input format, so that the simulator does not depend on
// Cap'n Proto.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "base/escape.hpp"
#include "load_run.hpp"
#include "reflection/redaction.hpp"
#include "simulator/balance/recorded.hpp"

namespace troupe::command {

/// Reads the `troupe record` file at `path` and converts it to a workload for the simulator. Throws
/// `command_error` if the file cannot be read.
inline simulator::recorded_traffic read_traffic(const std::string& path) {
  constexpr std::size_t max_routers = 100;
  const auto recording = open_recording(path);
  simulator::recorded_traffic converted{.service = escape_control_characters(recording.interface.service()),
                                        .policy = recording.interface.policy(),
                                        .sample_interval = recording.sample_one_in,
                                        .workers = std::vector<std::uint32_t>(recording.replicas.size(), 1),
                                        .deadline = 1ms};
  std::map<std::uint64_t, std::size_t> callers;
  for (const auto& recorded : recording.calls) {
    const auto details = recorded.metadata();
    const auto caller = callers.try_emplace(details.getCaller(), callers.size()).first->second;
    // Ignore the affinity key if it includes a field marked as secret. Recordings omit secret fields, so all
    // calls would appear to have the same key.
    const auto& key = recorded.method->affinity;
    const bool has_key = std::all_of(key.begin(), key.end(), reflection::may_be_shown);
    converted.requests.push_back(
        {.arrival_time = recorded.arrived,
         .work = to_seconds(std::max<duration>(duration(details.getExecutionNanos()), 1us)),
         .await_time = duration(details.getSuspendedNanos()),
         .key = has_key ? affinity_key(*recorded.method, recorded.params()) : std::nullopt,
         .method = details.getOrdinal(),
         .router = static_cast<std::uint32_t>(caller % max_routers),
         .replica = details.getReplica()});
    converted.workers[details.getReplica()] = std::max<std::uint32_t>(details.getWorkers(), 1);
    converted.deadline = std::clamp<duration>(duration(details.getTimeoutNanos()), converted.deadline, 24h);
  }
  return converted;
}

}  // namespace troupe::command
