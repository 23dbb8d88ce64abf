// The statistics of one service's virtual actors on one node, from which metrics are exported.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <troupe/time.hpp>

#include "base/duration_histogram.hpp"
#include "base/metric.hpp"

namespace troupe::virtual_actors {

inline constexpr std::array<duration, 18> actor_latency_bounds = {250us,  500us, 1ms,   2500us, 5ms,   10ms,
                                                                  25ms,   50ms,  100ms, 250ms,  500ms, 1s,
                                                                  2500ms, 5s,    10s,   1min,   10min, 1h};

struct store_operation_totals {
  duration_histogram<actor_latency_bounds> latency;  // includes the operations that failed
  std::uint64_t errors = 0;
  std::uint64_t login_failures = 0;  // are among the errors
};

/// The tables in actor_totals.cpp describe the numbers.
struct actor_totals {
  std::uint64_t live = 0, bytes = 0, shards = 0, store_ready = 0;
  std::uint64_t inbox_messages = 0, inbox_age_micros = 0;  // as of the last scan
  /// A problem with shard ownership or the store that needs an operator's attention if it persists, or an
  /// empty string. It contains no user data.
  std::string health_problem;
  /// The store's own error message if it is the cause of `health_problem`, or an empty string. It may contain
  /// the store's address or an actor's key or state, so only operators may see it.
  std::string store_error;
  // Counts since the service started.
  std::uint64_t activations = 0, saves = 0, save_conflicts = 0, failed_saves = 0, reminders = 0;
  std::uint64_t handoffs = 0, redirected = 0, dead_letters = 0, duplicate_calls = 0, messages_delivered = 0;
  std::uint64_t quarantined_calls = 0, store_rollbacks = 0, store_foreign_writes = 0;
  duration_histogram<actor_latency_bounds> reminder_lateness;
  store_operation_totals store_loads, store_saves, store_scans;

  /// Adds the gauges of another instance. Only the coordinator's instance reports shards and health.
  void add_gauges(const actor_totals& other);
  /// Adds the counts and histograms of another instance.
  void add_counts(const actor_totals& other);
  /// Adds all numbers to `metrics`, with the label `service`.
  void collect(metric_set& metrics, const std::string& service) const;
};

}  // namespace troupe::virtual_actors
