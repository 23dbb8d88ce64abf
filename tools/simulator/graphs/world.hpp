// A discrete-event simulation of one call-graph scenario with one policy and one random seed.
//
// User requests arrive at each entry point as a Poisson process. Each call goes to the less loaded of two
// random replicas, and is retried once if that replica rejects it. A request occupies a worker only while it
// executes, not while it waits for downstream calls. Each uninterrupted stretch of execution is a turn.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

#include "../event_queue.hpp"
#include "admission_strategy.hpp"
#include "entry_limits.hpp"
#include "router/retry/throttle.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// The metrics of one run, measured after the warm-up. A user request succeeds if it gets a successful
/// response before its deadline.
struct graph_outcome {
  double goodput = 0;  // successful requests per second, as a fraction of the service graph's capacity
  double mean_ms = 0, p50_ms = 0, p99_ms = 0;  // latency of successful requests
  double wasted = 0;                           // fraction of worker time spent on failed requests
  /// The lowest success rate among the call graph's entry points that have no traffic surge.
  double worst_entry = 1;
  double recovery_s = 0;  // seconds until the success rate recovers after the last surge or slowdown
};

class graph_world {
 public:
  graph_world(const graph_scenario& graph, const graph_policy& policy, std::uint64_t seed);

  graph_outcome run();

 private:
  static constexpr std::uint32_t no_index = ~std::uint32_t{0};

  struct user_request {
    std::uint32_t entry = 0;
    std::uint32_t flow = 0;
    double shedding_priority = 0;
    time_point created{}, deadline{};
    duration work_time{0};
  };
  /// One call to a service on behalf of a user request, from the first attempt to the response.
  struct visit {
    user_request* user = nullptr;
    std::uint32_t parent = no_index;  // index of the upstream call that made this call
    service_index service = 0;
    std::uint32_t replica = 0;  // index into `replicas_`
    std::uint32_t rejections = 0;
    std::uint32_t next_step = 0;      // index into the service's `steps` of downstream calls
    std::uint32_t pending_calls = 0;  // downstream calls in flight
    bool failed = false;              // true if a downstream call has failed
    duration turn_time{0};            // duration of each stretch of work between downstream calls
    time_point sent{}, started{};
    replica_request request;
  };
  /// The price that a service reported in its latest response to this caller. The service rejects requests
  /// whose priority is below its price.
  struct known_price {
    double value = 0;
    time_point received_at{};
  };
  /// A caller's state for one downstream service.
  struct callee {
    known_price price;
    retry::throttle throttle{time_point{}};
  };
  struct replica {
    std::unique_ptr<admission_strategy> strategy;
    std::uint32_t busy_workers = 0, in_flight = 0;
    std::deque<std::uint32_t> resumed;
    std::vector<callee> callees;  // indexed by service
  };
  enum class event : std::uint8_t { user_arrival, call_arrival, turn_end, succeeded, rejected, failed };
  struct graph_event {
    event type = event::user_arrival;
    std::uint32_t index = 0;
  };

  void on_user_request(std::uint32_t entry);
  void start_call(user_request* user, std::uint32_t parent, service_index service);
  /// Sends an attempt to the less loaded of two random replicas, avoiding the replica of the previous
  /// attempt.
  void send_attempt(std::uint32_t visit_id);
  void on_arrival(std::uint32_t visit_id);
  void run_workers(replica& host, service_index service);
  void begin_turn(std::uint32_t visit_id);
  void end_turn(std::uint32_t visit_id);
  void respond(std::uint32_t visit_id, event status);
  void on_response(std::uint32_t visit_id, event status);
  void finish_user_request(user_request* user, bool succeeded);
  callee& callee_state(std::uint32_t parent, service_index service);
  /// Returns true if the call's shedding priority is below the minimum (the price) that the callee last
  /// reported. If that price is at least 100 ms old, one call is let through to fetch a new one.
  bool is_priced_out(const visit& call);
  void compute_metrics();
  /// Returns the success rate of the user requests that arrived in [`from`, `until`).
  double success_rate(duration from, duration until) const;
  /// Returns how many seconds after `overload_end` the success rate recovers for good, meaning that it stays
  /// at or above 90% of what it was before `overload_start`.
  double recovery_seconds(duration overload_start, duration overload_end) const;
  duration sample_work(const graph_service& service);

  const graph_scenario& graph_;
  const graph_policy& policy_;
  std::optional<entry_limits> limits_;
  random_source random_;
  event_queue<graph_event> events_;
  time_point now_{};
  std::vector<double> rates_;  // requests per second of each entry point, without surges
  /// For each service, the index in `replicas_` of its first replica.
  std::vector<std::uint32_t> first_replica_;
  std::vector<replica> replicas_;
  std::vector<callee> client_callees_;  // the external clients' state for each service
  std::vector<visit> visits_;
  std::vector<std::uint32_t> free_visits_;
  std::deque<user_request> users_;
  std::vector<user_request*> free_users_;
  std::vector<std::uint32_t> dropped_;
  std::vector<double> latencies_;
  struct request_counts {
    std::uint64_t arrivals = 0, successes = 0;
  };
  std::vector<request_counts> by_entry_, by_interval_;  // per entry point, and per 100 ms of arrival time
  std::uint64_t successes_after_warm_up_ = 0;
  duration total_work_{0}, wasted_work_{0};
  graph_outcome outcome_;
};

}  // namespace troupe::simulator
