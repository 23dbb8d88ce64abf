// A recording as the simulator takes it, which knows no Cap'n Proto.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "base/escape.hpp"
#include "load_run.hpp"
#include "reflection/redaction.hpp"
#include "simulator/balance/recorded.hpp"

namespace troupe::command {

/// Throws stopped.
inline simulator::recorded_traffic read_traffic(const std::string& path) {
  constexpr std::size_t routers_max = 100;
  const auto from = open_recording(path);
  simulator::recorded_traffic made{.service = printable(from.interface.service()),
                                   .policy = from.interface.policy(),
                                   .one_in = from.one_in,
                                   .workers = std::vector<std::uint32_t>(from.replicas.size(), 1),
                                   .deadline = 1ms};
  std::map<std::uint64_t, std::size_t> callers;
  for (const auto& each : from.calls) {
    const auto facts = each.facts();
    const auto caller = callers.try_emplace(facts.getCaller(), callers.size()).first->second;
    // A secret key is blank in every call, which would make it a hot one.
    const auto& key = each.method->affinity;
    const bool has_key = std::all_of(key.begin(), key.end(), reflection::may_be_shown);
    made.requests.push_back({.arrives = each.arrived,
                             .work = to_seconds(std::max<duration>(duration(facts.getExecutionNanos()), 1us)),
                             .awaits = duration(facts.getSuspendedNanos()),
                             .key = has_key ? affinity_key(*each.method, each.params()) : std::nullopt,
                             .method = facts.getOrdinal(),
                             .router = static_cast<std::uint32_t>(caller % routers_max),
                             .replica = facts.getReplica()});
    made.workers[facts.getReplica()] = std::max<std::uint32_t>(facts.getWorkers(), 1);
    made.deadline = std::clamp<duration>(duration(facts.getTimeoutNanos()), made.deadline, 24h);
  }
  return made;
}

}  // namespace troupe::command
