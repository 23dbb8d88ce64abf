// Scenarios for the membership simulator: the cluster, the network conditions, the faults to inject, and the
// thresholds that the results should meet.
//
// Scenarios are TOML files (see scenario_reader.hpp), and the built-in ones are in scenarios/membership/. A
// random fault schedule that violates an invariant is printed in the same format, so that it can be replayed.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "../threshold.hpp"

namespace troupe::simulator {

/// The baseline behavior of the network, which applies to every packet. Delays are one-way.
struct network_conditions {
  double loss = 0;
  duration min_delay = 200us, max_delay = 2ms;  // uniformly distributed
  double reordered = 0;                         // fraction of packets that get an extra delay
  duration reorder_delay = 50ms;                // upper bound of the uniform extra delay
  double duplicated = 0;
  double replayed = 0;  // fraction of packets that arrive a second time, up to a minute later
};

enum class fault_kind : std::uint8_t {
  loss,     // drops the fraction `rate` of the packets
  delay,    // adds `delay` to the one-way latency
  cut,      // partitions `nodes` from `peers`
  pause,    // suspends the process; incoming packets wait in its socket buffer
  block,    // holds back the process's messages while its timers keep running
  crash,    // kills the process
  restart,  // kills the process and starts a new one with the same name after `downtime`
  leave,    // starts a graceful leave and kills the process after `downtime`
  join,     // adds a new node, which leaves after `fault_duration` if that is set
  publish,  // publishes a new version of the node's list of services
  drain,
};

/// The packets that a network fault affects, as seen from the fault's `nodes`.
enum class fault_direction : std::uint8_t { both, in, out };
/// Whether a restarted node keeps its stored epoch, the number that tells its runs apart.
enum class disk : std::uint8_t { kept, lost };
enum class new_address : std::uint8_t { same, another };  // whether a restart keeps the IP address

struct fault {
  fault_kind kind = fault_kind::loss;
  duration at{0};
  duration fault_duration{0};  // if 0, a network fault lasts until the end of the run
  duration interval{0};        // if positive, the fault repeats, with random nodes chosen again each time
  duration until{0};           // when repetitions stop; 0 means the end of the run
  duration spread{0};          // maximum random delay before each node crashes, pauses, etc.

  /// The affected nodes. If empty, `count` nodes or the fraction `share` of the running nodes are chosen at
  /// random. If both are 0, a loss or delay affects all nodes, and a crash, pause or similar affects one.
  std::vector<std::uint32_t> nodes;
  std::uint32_t count = 0;
  double share = 0;
  std::vector<std::uint32_t> peers;  // restricts a loss or cut to these peers; empty means all other nodes

  double rate = 1;
  duration delay{0};
  duration downtime = 1s;
  fault_direction direction = fault_direction::both;
  simulator::disk disk = disk::kept;
  simulator::new_address address = new_address::same;

  friend bool operator==(const fault&, const fault&) = default;
};

/// A published result for another system, shown for comparison.
struct published_metric {
  std::string metric;
  double value = 0;
  std::string source;
};

/// How the cluster forms. With `together`, it starts out converged. With `from_seed`, the nodes start at
/// random times within `start_window` and join through node 0.
enum class start_mode : std::uint8_t { together, from_seed };

struct cluster_scenario {
  std::string file;  // file name without directory and extension
  std::string title;
  std::string cell;
  double x = 0;
  std::vector<std::string> metrics;
  std::vector<published_metric> published;
  std::vector<threshold> thresholds;
  std::string covered_by;  // if set, names the test that covers this scenario, and nothing is simulated
  std::string remark;      // printed below the results

  std::uint32_t nodes = 16;
  start_mode start = start_mode::together;
  duration start_window{0};
  std::uint32_t services = 1;  // number of services that each node advertises
  double skew = 0;             // clock rates range from 1 - skew to 1 + skew
  network_conditions network;
  std::vector<fault> faults;
  std::map<std::string, double> settings;  // option overrides; durations in seconds

  duration run_duration = 60s;
  duration settle = 60s;   // extra time for member lists to converge; 0 disables the check
  std::uint64_t seed = 0;  // if not 0, overrides the random seeds given on the command line
};

/// Reads a scenario file and returns one scenario for each variant (cell) that it defines. Returns
/// `not_found` if the file cannot be read. If it is invalid, returns `invalid_argument` with a message that
/// names the file, the line, the key and the allowed values.
result<std::vector<cluster_scenario>> read_cluster_scenario(const std::filesystem::path& file);
/// Like `read_cluster_scenario`, but parses `text`. `name` is used as the file name.
result<std::vector<cluster_scenario>> parse_cluster_scenario(std::string_view text, const std::string& name);
/// Serializes the scenario as TOML. Parsing and running the result reproduces the same run.
std::string to_toml(const cluster_scenario& config);

}  // namespace troupe::simulator
