// Workload and report of the call graph benchmark, shared by the Troupe and gRPC versions.
//
//   front --- search ------ stock        browse
//         \-- cart -------- stock x 2    buy, step 1
//          \- payment                    buy, step 2
//
// The stock service is the bottleneck. Each of its replicas serves one request at a time and spends
// `service_time` on it. The front service spends an eighth of that time per request, and the others a
// quarter.
#pragma once

#include <load/generator.hpp>
#include <vector>

#include <troupe/time.hpp>

namespace bench {

inline constexpr auto call_timeout = std::chrono::milliseconds(500);

struct graph_settings {
  std::vector<double> loads = {.8, 1.5, 3};
  double surge = 6;
  double service_time_ms = 2;
  unsigned replicas = 2;
  double seconds = 10;

  troupe::duration service_time(double fraction = 1) const {
    return troupe::from_seconds(fraction * service_time_ms / 1000);
  }
};

/// Parses the command line into `config`. Returns false after printing an error or the help text; the program
/// should then exit with `status`.
bool parse_arguments(int argc, char** argv, graph_settings& config, int& status);

struct graph_users {
  troupe::load::call_starter browse, buy;
};

/// Runs the benchmark at each load level in `config`, and prints one table row per level.
void measure(const graph_settings& config, const graph_users& users);

}  // namespace bench
