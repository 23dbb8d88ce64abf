// The interface for admission control in the call-graph simulator. Each simulated replica has one
// `admission_strategy`, which decides whether to admit a request and which queued request runs next. A
// `graph_policy` combines a strategy with the behavior of the callers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "scenario.hpp"

namespace troupe::simulator {

/// A request as the replica sees it.
struct replica_request {
  std::uint32_t call_index = 0;
  double shedding_priority = 0;  // in [0, 1); shared by all calls made for one user request
  std::uint32_t flow = 0;        // fair-queuing key, one per client and entry point
  time_point created{};
  time_point arrived{};
  time_point deadline{};
  bool is_resumed = false;  // true if the request is continuing after its downstream calls
};

class admission_strategy {
 public:
  admission_strategy() = default;
  admission_strategy(const admission_strategy&) = delete;
  admission_strategy& operator=(const admission_strategy&) = delete;
  virtual ~admission_strategy() = default;

  /// Queues `request` and returns true, or returns false to reject it.
  virtual bool admit(const replica_request& request, time_point now) = 0;
  /// Returns the next request to run, or nullopt if the queue is empty. Appends the `call_index` of each
  /// request that it drops from the queue to `dropped`.
  virtual std::optional<replica_request> dequeue(time_point now, std::vector<std::uint32_t>& dropped) = 0;

  /// Called when a request is ready to continue after its downstream calls. Returns true if the strategy has
  /// put it back in the queue, as most runtimes do. Otherwise the request runs ahead of all queued requests.
  virtual bool requeue(const replica_request&, time_point) { return false; }
  /// Called when a request that has started running finishes, whether it succeeded or failed.
  virtual void on_complete(const replica_request&, time_point /*started*/, time_point /*now*/) {}

  /// Returns the replica's price: the minimum shedding priority that a request needs to be admitted. It may
  /// include the prices of downstream services. The price is piggybacked on each response.
  virtual double price(time_point) { return 0; }
  /// Records the admission threshold (see `price`) that a downstream service sent with a response.
  virtual void on_callee_price(service_index, double /*price*/, time_point) {}
};

struct graph_policy {
  std::string name;
  std::function<std::unique_ptr<admission_strategy>(const graph_service& service, std::uint64_t seed)>
      make_strategy;
  /// If true, a caller fails a request without sending it if the request's shedding priority is below the
  /// callee's "price", the lowest priority that the callee last reported admitting.
  bool checks_prices = false;
  /// If true, user requests are rate-limited at the entry points (see entry_limits.hpp).
  bool limits_entries = false;
  /// If true, callers apply the router's client-side throttling.
  bool throttles = false;
};

const std::vector<graph_policy>& graph_policies();
/// Returns `not_found`, with a spelling suggestion, if no policy has this name.
result<const graph_policy*> find_graph_policy(const std::string& name);

}  // namespace troupe::simulator
