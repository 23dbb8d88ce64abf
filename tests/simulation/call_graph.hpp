// Runs a graph of services that call each other, on real nodes in virtual time, and measures the results.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/options/service_config.hpp>
#include <troupe/time.hpp>

namespace troupe::call_graph {

/// The names of the services that are called in parallel.
using step = std::vector<std::string>;

struct service_spec {
  std::string name;
  std::vector<step> steps{};   // the downstream calls; the steps run in sequence
  std::uint32_t replicas = 4;  // each is a node with one core
  /// The mean CPU time of a request, which is exponentially distributed. It is split equally into parts that
  /// run before, between and after the steps.
  duration work = 1ms;
  double tail_factor = 1;  // one request in ten takes this many times as long as the others
};

/// A service that users call. Their requests arrive as a Poisson process.
struct entry_point {
  std::string service;
  double share = 1;         // the weight in the request mix
  double surge_factor = 1;  // multiplies the request rate during `scenario::surge`
};

/// A half-open range of time, relative to the start of the load.
struct period {
  duration from{0}, until{0};

  bool contains(duration time) const { return time >= from && time < until; }
};

struct scenario {
  std::vector<service_spec> services;  // a service must come before those that it calls
  std::vector<entry_point> entries;
  double load = 1;  // the request rate, as a multiple of `capacity`
  duration timeout = 500ms;
  period measured;  // the load stops at the end of this period
  period surge{};

  /// Returns the number of user requests per second that saturates the bottleneck service.
  double capacity() const;
};

struct measurements {
  double goodput = 0;      // successful user requests, as a share of the capacity
  double wasted_work = 0;  // the share of CPU time that was spent on user requests that failed
  double lowest_entry_success_rate = 1;
  /// The time after the surge until the success rate stays above 90% of what it was before the surge.
  double recovery_seconds = 0;
};

measurements run_scenario(const scenario& graph, std::uint64_t seed);

}  // namespace troupe::call_graph
