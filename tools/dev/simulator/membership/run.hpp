// Runs one membership scenario with one protocol variant and one random seed in virtual time, and returns its
// metrics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster.hpp"
#include "scenario.hpp"
#include "settings.hpp"

namespace troupe::simulator {

/// The measurements for one second of a run.
struct second_sample {
  double bytes_per_node = 0;
  double disagreements = 0;    // wrong entries in all nodes' member lists
  double false_positives = 0;  // healthy nodes declared dead so far
};

struct cluster_outcome {
  /// Metrics keyed by the names used in scenario files. Metrics that were not measured are absent.
  std::map<std::string, double> metrics;
  /// Raw samples by name. The samples from all seeds of a scenario variant are pooled to compute quantiles.
  std::map<std::string, std::vector<double>> samples;
  std::vector<second_sample> time_series;
  std::optional<violation> first_violation;
  std::map<std::string, std::uint64_t> fired_faults;  // how often each kind of fault actually occurred
  std::uint64_t trace_hash = 0;
};

/// Simulates the scenario once.
cluster_outcome run_scenario(const cluster_scenario& config, std::uint64_t seed);

/// For each sample set NAME, adds NAME_p50, NAME_p99 and NAME_max to `metrics`.
void add_quantiles(const std::map<std::string, std::vector<double>>& samples,
                   std::map<std::string, double>& metrics);

}  // namespace troupe::simulator
