// What is simulated: services that ask each other, who asks them, and by how much that is more than they can
// do. Files are read as scenario_reader.hpp says; scenarios/graphs/ has those that the project is judged by.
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
  /// A worker's time for a request: exponential, or a tenth of them take `longer` times as long as the
  /// others. It is split equally: a part before, between and after its steps.
  duration work = 1ms;
  double longer = 1;
  /// One after the other; the services of each are asked at once.
  std::vector<std::vector<service_index>> steps;
};

/// A kind of user's request.
struct graph_entry {
  service_index service = 0;
  double share = 1;  // of the requests, relative to the others'
  /// So many times as many of them, for a time.
  double surge = 1;
  duration surge_from{0}, surge_until{0};
};

/// One service whose work takes so many times as long, for a time.
struct graph_slowdown {
  service_index service = 0;
  double times = 1;
  duration from{0}, until{0};
};

struct graph_scenario {
  std::string file, cell, title;
  double x = 0;
  std::vector<graph_service> services;
  std::vector<graph_entry> entries;
  std::vector<graph_slowdown> slowdowns;
  double load = .8;           // of what the service that is full first can do
  std::uint32_t clients = 1;  // that share the load equally
  duration way = 50us;
  duration deadline = 500ms;
  duration lasts = 20s;
  duration warm_up = 4s;
  std::vector<std::string> policies;  // empty: all
  std::vector<threshold> thresholds;

  /// Users' requests a second that keep the first of the services always at work.
  double capacity() const;
};

/// Errors: invalid_argument naming file, line, key and bound.
result<std::vector<graph_scenario>> parse_graph_scenario(std::string_view text, const std::string& name);
result<std::vector<graph_scenario>> read_graph_scenario(const std::filesystem::path& file);

}  // namespace troupe::simulator
