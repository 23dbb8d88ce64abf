// The sans-IO core of the load generator. It decides when each call of a plan starts, and records the
// outcomes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/ids.hpp>

#include "plan.hpp"
#include "stats.hpp"

namespace troupe::load {

/// Identifies a call in flight.
struct ticket {
  std::uint64_t number = 0;
  time_point due{};  // The scheduled start, from which latency is measured.
};

struct outcome {
  code status = code::ok;
  /// Returns the error message, which is costly to build. Invoked only for the first failure with each code.
  std::function<std::string()> explain;
  std::optional<node_id> replica;
};

/// The results of all calls after the warm-up.
struct report {
  call_stats all;
  std::map<node_id, call_stats> by_replica;  // Keyed by the replica that responded.
  std::vector<error> first_errors;           // The first error with each code, oldest first.
  histogram schedule_lag;  // The delay between the time that each call is due and its sending.
  bool has_reached_max_in_flight = false;  // Only in an open loop.
  std::uint64_t abandoned_calls = 0;       // Calls that never completed.
  /// The measured time, from the end of the warm-up to the last response. In an open loop, it lasts at
  /// least until the next call would be due, or until the time limit. It is never 0.
  duration elapsed{1};

  /// Returns an empty string if no call failed.
  std::string first_error() const { return first_errors.empty() ? "" : first_errors.front().message; }
};

/// The results of one time window. Latencies cover successful calls only, and are zero if there were none.
struct summary {
  std::uint64_t calls = 0;
  std::uint64_t failed = 0;
  duration p50{0}, p99{0}, p999{0}, max_latency{0};
};

/// Not thread-safe. Use `generator`, unless one thread both sends the calls and receives the responses.
class tracker {
 public:
  tracker(plan load_plan, time_point start_time);

  /// Returns the next call if it may start now. The caller must send it, and pass it to `complete_call` once.
  std::optional<ticket> start_call(time_point now);
  /// Records that `call` has been built and passed to the client, for `report::schedule_lag`.
  void record_send(ticket call, time_point now);
  void complete_call(ticket call, time_point now, const outcome& call_outcome = {});
  /// Starts no more calls.
  void stop() { is_stopped_ = true; }
  /// Stops, counts the calls in flight as failed, and ignores their responses.
  void abandon_calls();

  /// Returns when the next call may start, or `never` if the test has stopped or is at `plan::max_in_flight`.
  time_point next_due() const { return is_stopped_ || in_flight_ >= plan_.max_in_flight ? never : next_due_; }
  bool is_stopped() const { return is_stopped_; }
  bool is_finished() const { return is_stopped_ && in_flight_ == 0; }

  const report& results() const { return results_; }
  /// Summarizes the calls that were scheduled in [`from`, `to`) and have completed, however late.
  /// REQUIRES: `plan::keep_history`.
  summary summarize(time_point from, time_point to) const;

 private:
  struct history_entry {
    time_point due{};
    duration latency{0};
    std::optional<code> status;  // Empty while the call is in flight.
  };

  void schedule_next();
  void add_to_results(const outcome& call_outcome, duration latency);

  plan plan_;
  time_point start_time_;
  time_point warm_up_end_ = start_time_ + plan_.warm_up;
  time_point next_due_ = start_time_;
  std::uint64_t started_calls_ = 0;
  std::uint64_t measured_calls_ = 0;
  std::uint64_t in_flight_ = 0;
  bool is_stopped_ = false;
  report results_;
  std::deque<history_entry> history_;  // Indexed by call number, and therefore sorted by `due`.
};

}  // namespace troupe::load
