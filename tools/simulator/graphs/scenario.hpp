// Scenarios for the call-graph simulator: the services, the calls between them, and the offered load. See
// scenario_reader.hpp for the file format and scenarios/graphs/ for the built-in scenarios.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "../threshold.hpp"

namespace troupe::simulator {

using service_index = std::uint32_t;

struct graph_service {
  std::string name;
  std::uint32_t replicas = 4;
  std::uint32_t workers = 1;
  /// The mean total time for which a request occupies a worker. It is split equally into parts that run
  /// before, between and after the downstream calls in `steps`. Times are exponentially distributed. One
  /// request in ten is slow: its mean is `tail_factor` times that of the others.
  duration work = 1ms;
  double tail_factor = 1;
  /// The downstream calls. Steps run in sequence, and the services within a step are called in parallel.
  std::vector<std::vector<service_index>> steps;
};

/// An entry point: one type of user request, and the service that receives it.
struct graph_entry {
  service_index service = 0;
  double share = 1;  // weight of this entry point in the request mix
  /// The factor by which the request rate increases between `surge_from` and `surge_until`.
  double surge = 1;
  duration surge_from{0}, surge_until{0};
};

/// Multiplies the work of one service by `factor` between `from` and `until`.
struct graph_slowdown {
  service_index service = 0;
  double factor = 1;
  duration from{0}, until{0};
};

struct graph_scenario {
  std::string file, cell, title;
  double x = 0;
  std::vector<graph_service> services;
  std::vector<graph_entry> entries;
  std::vector<graph_slowdown> slowdowns;
  double load = .8;           // offered load, as a fraction of `capacity()`
  std::uint32_t clients = 1;  // the load is split equally among them
  /// The one-way latency of each call and each response.
  duration network_delay = 50us;
  duration deadline = 500ms;
  duration run_duration = 20s;
  duration warm_up = 4s;
  std::vector<std::string> policies;  // if empty, all policies run
  std::vector<threshold> thresholds;

  /// Returns the rate of user requests per second that saturates the bottleneck service.
  double capacity() const;
};

/// Parse a scenario from a string or a file, and return one `graph_scenario` for each variant that it
/// defines. If the input is invalid, both functions return `invalid_argument` with a message that names the
/// file, the line, the key and the allowed values.
result<std::vector<graph_scenario>> parse_graph_scenario(std::string_view text, const std::string& name);
result<std::vector<graph_scenario>> read_graph_scenario(const std::filesystem::path& file);

}  // namespace troupe::simulator
