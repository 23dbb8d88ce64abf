// Whom a replica lets in, and whose turn it is: what policies differ in.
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

/// What a request shows at a replica.
struct ticket {
  std::uint32_t visit = 0;
  double level = 0;        // in [0, 1): what everything has that is done for one user's request
  std::uint32_t flow = 0;  // identifies its client and its entry
  time_point born{};
  time_point arrived{};
  time_point deadline{};
  bool has_begun = false;  // what it asked for has been answered
};

class admission_strategy {
 public:
  admission_strategy() = default;
  admission_strategy(const admission_strategy&) = delete;
  admission_strategy& operator=(const admission_strategy&) = delete;
  virtual ~admission_strategy() = default;

  virtual bool lets_in(const ticket& what, time_point now) = 0;
  /// Whose turn it is. Appends those that leave instead.
  virtual std::optional<ticket> next(time_point now, std::vector<std::uint32_t>& turned_away) = 0;

  /// One goes on that had its first turn: whether it waits in this queue for that, as in those of most
  /// runtimes. If not it goes before all others.
  virtual bool queues_again(const ticket&, time_point) { return false; }
  /// A request that had started has its response.
  virtual void ended(const ticket&, time_point /*began*/, time_point /*now*/) {}

  /// What a request needs to be let in here, and by those that are asked for it: a level.
  virtual double price(time_point) { return 0; }
  /// Of a service that this one has asked.
  virtual void heard(service_index, double /*price*/, time_point) {}
};

struct graph_policy {
  std::string name;
  std::function<std::unique_ptr<admission_strategy>(const graph_service& of, std::uint64_t seed)> make;
  /// Callers do not ask a service whose price a request cannot pay.
  bool heeds_prices = false;
  /// Users' requests have to pass entry_limits.hpp first.
  bool limits_entries = false;
  /// Callers use the client-side throttle of the router.
  bool throttles = false;
};

const std::vector<graph_policy>& graph_policies();
/// Errors: not_found, naming the nearest.
result<const graph_policy*> find_graph_policy(const std::string& name);

}  // namespace troupe::simulator
