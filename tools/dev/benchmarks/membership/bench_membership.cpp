// Membership benchmark. It compares Troupe with HashiCorp Serf on CPU time, traffic, and the time until all
// members learn of a join or a failure. Every cluster member (agent) is a local process.
//
//   tools/dev/bench membership --rounds 3
//
// Each round runs the same phases on a Troupe cluster and on a Serf cluster. The cluster starts, idles while
// CPU time and traffic are measured, loses one agent to SIGKILL, and gains a new agent. Finally, busy loops
// saturate all cores, to test whether healthy agents are wrongly declared dead.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/clock.hpp"
#include "fleet.hpp"
#include "network.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;
using bench::agent_kind;
using bench::fleet;
using bench::member_event;

constexpr duration convergence_timeout = 60s;

struct settings {
  std::size_t agents = 64;
  int rounds = 1;
  int idle_seconds = 60;  // A multiple of Serf's 30 s push-pull interval.
  int busy_seconds = 60;
  std::string profiles = "both";
};

/// The measurements of one Troupe or Serf cluster in one round, keyed by `row::name`.
using metric_values = std::map<std::string, double>;

struct row {
  const char* name;
  const char* label;
  const char* unit;
};
constexpr row rows[] = {
    {"boot", "convergence after a simultaneous start", "s"},
    {"idle_cpu", "idle CPU time per agent", "ms/s"},
    {"idle_bytes", "idle traffic per agent", "B/s"},
    {"kill_median", "SIGKILL detected by half of the survivors", "s"},
    {"kill_all", "SIGKILL detected by all survivors", "s"},
    {"join_median", "join seen by half of the members", "s"},
    {"join_all", "join seen by all members", "s"},
    {"wrong", "false failure reports while all cores are busy", ""},
};

/// Runs one busy-loop process per core until it is destroyed.
class busy_cores {
 public:
  busy_cores() {
    for (unsigned i = 0; i < std::max(1u, std::thread::hardware_concurrency()); ++i) {
      const auto process = ::fork();
      if (process == 0) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (volatile unsigned spin = 0;;) spin = spin + 1;
      }
      if (process > 0) spinning_.push_back(process);
    }
  }
  ~busy_cores() {
    for (const auto process : spinning_) {
      ::kill(process, SIGKILL);
      ::waitpid(process, nullptr, 0);
    }
  }

 private:
  std::vector<pid_t> spinning_;
};

void log_progress(const agent_kind& kind, const std::string& message) {
  std::fprintf(stderr, "%s %s: %s\n", kind.name.c_str(), kind.profile.c_str(), message.c_str());
}

/// Returns the median time, in seconds, that `expected` agents took to learn of a join or failure. `sorted`
/// holds the delays of the agents that did learn of it; the others count as `convergence_timeout`.
double median_or_timeout(const std::vector<duration>& sorted, std::size_t expected) {
  return to_seconds(sorted.size() * 2 >= expected && !sorted.empty() ? sorted[(expected - 1) / 2]
                                                                     : convergence_timeout);
}
double max_or_timeout(const std::vector<duration>& sorted, std::size_t expected) {
  return to_seconds(sorted.size() == expected && !sorted.empty() ? sorted.back() : convergence_timeout);
}

void measure_start(fleet& agents, const settings& config, const std::vector<std::uint16_t>& ports,
                   metric_values& metrics) {
  agents.start(ports[0]);
  agents.read_logs_until(runtime::now() + 1s);  // Let the seed node start before the others join it.
  const auto start = runtime::now();
  for (std::size_t i = 1; i < config.agents; ++i) agents.start(ports[i]);
  const auto converged = agents.await_all_joined(start + convergence_timeout);
  metrics["boot"] = to_seconds(converged ? runtime::now() - start : convergence_timeout);
}

void measure_idle(fleet& agents, const settings& config, metric_values& metrics) {
  agents.read_logs_until(runtime::now() + 5s);  // Let the gossip about the joins die down.
  const auto start = runtime::now();
  const auto cpu_before = agents.cpu_time();
  const auto bytes_before = bench::loopback_bytes();
  agents.read_logs_until(start + std::chrono::seconds(config.idle_seconds));
  const auto agent_seconds = to_seconds(runtime::now() - start) * static_cast<double>(config.agents);
  metrics["idle_cpu"] = to_seconds(agents.cpu_time() - cpu_before) * 1000 / agent_seconds;
  metrics["idle_bytes"] = static_cast<double>(bench::loopback_bytes() - bytes_before) / agent_seconds;
}

void measure_kill(fleet& agents, const settings& config, std::size_t victim, metric_values& metrics) {
  const auto kill_time = runtime::now();
  agents.kill(victim);
  const auto delays =
      agents.await_event(member_event::dead, victim, kill_time, kill_time + convergence_timeout);
  metrics["kill_median"] = median_or_timeout(delays, config.agents - 1);
  metrics["kill_all"] = max_or_timeout(delays, config.agents - 1);
}

void measure_join(fleet& agents, const settings& config, std::uint16_t port, metric_values& metrics) {
  const auto start = runtime::now();
  agents.start(port);
  const auto delays =
      agents.await_event(member_event::joined, config.agents, start, start + convergence_timeout);
  metrics["join_median"] = median_or_timeout(delays, config.agents - 1);
  metrics["join_all"] = max_or_timeout(delays, config.agents - 1);
}

void measure_false_deaths(fleet& agents, const settings& config, metric_values& metrics) {
  const auto start = runtime::now();
  {
    const busy_cores cpu_load;
    agents.read_logs_until(start + std::chrono::seconds(config.busy_seconds));
  }
  agents.read_logs_until(runtime::now() + 5s);  // Let suspected agents be cleared or declared dead.
  metrics["wrong"] = static_cast<double>(agents.count_death_reports(start));
}

metric_values run_round(const agent_kind& kind, const settings& config, int round) {
  // Each round uses its own block of 100 gossip ports. A Serf agent also uses its gossip port plus 1,000 for
  // RPC.
  const auto base = static_cast<std::uint16_t>(10'000 + 100 * (round % 8));
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i <= config.agents; ++i) ports.push_back(static_cast<std::uint16_t>(base + i));
  metric_values metrics;
  fleet agents(kind);
  log_progress(kind, "starting " + std::to_string(config.agents) + " agents");
  measure_start(agents, config, ports, metrics);
  log_progress(kind, "measuring idle cost");
  measure_idle(agents, config, metrics);
  log_progress(kind, "killing one agent and adding another");
  measure_kill(agents, config, 1 + static_cast<std::size_t>(round * 17) % (config.agents - 1), metrics);
  measure_join(agents, config, ports[config.agents], metrics);
  if (config.busy_seconds > 0) {
    log_progress(kind, "saturating all cores");
    measure_false_deaths(agents, config, metrics);
  }
  return metrics;
}

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

void print(const std::string& profile, const std::map<std::string, std::vector<metric_values>>& fleets) {
  std::printf("\nprofile %s\n%-48s %12s %12s %12s\n", profile.c_str(), "", "troupe", "serf", "troupe/serf");
  for (const auto& row : rows) {
    std::map<std::string, double> by_fleet;
    for (const auto& [name, rounds] : fleets) {
      std::vector<double> samples;
      for (const auto& round_metrics : rounds)
        if (round_metrics.contains(row.name)) samples.push_back(round_metrics.at(row.name));
      if (samples.empty()) continue;
      // Healthy agents are rarely declared dead, so report the total over all rounds, not the median.
      by_fleet[name] = std::string(row.name) == "wrong" ? [&] {
        double sum = 0;
        for (const auto sample : samples) sum += sample;
        return sum;
      }() : median(samples);
    }
    if (by_fleet.empty()) continue;
    const auto format_cell = [&](const char* name) {
      if (!by_fleet.contains(name)) return std::string("-");
      char text[32];
      const bool timed_out =
          std::string(row.unit) == "s" && by_fleet[name] >= to_seconds(convergence_timeout);
      std::snprintf(text, sizeof text, "%s%.4g %s", timed_out ? ">" : "", by_fleet[name], row.unit);
      return std::string(text);
    };
    std::string ratio = "-";
    if (by_fleet.size() == 2 && by_fleet["serf"] > 0) {
      char text[32];
      std::snprintf(text, sizeof text, "%.3f", by_fleet["troupe"] / by_fleet["serf"]);
      ratio = text;
    }
    std::printf("%-48s %12s %12s %12s\n", row.label, format_cell("troupe").c_str(),
                format_cell("serf").c_str(), ratio.c_str());
  }
}

bool is_installed(const std::string& program) {
  const auto* path = std::getenv("PATH");
  std::string directories = path != nullptr ? path : "/usr/bin";
  for (std::size_t start = 0; start <= directories.size();) {
    const auto end = std::min(directories.find(':', start), directories.size());
    if (::access((directories.substr(start, end - start) + "/" + program).c_str(), X_OK) == 0) return true;
    start = end + 1;
  }
  return false;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Start, kill and add Troupe nodes and Serf agents, and measure how quickly membership converges.");
  settings config;
  parser.add_option("--agents", config.agents, "number of members in each cluster")
      ->check(CLI::Range(4, 90))
      ->capture_default_str();
  parser.add_option("--rounds", config.rounds, "number of rounds; medians are reported")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  parser.add_option("--idle", config.idle_seconds, "duration of the idle measurement, in seconds")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  parser
      .add_option("--busy", config.busy_seconds,
                  "duration of the phase with all cores busy, in seconds; 0 skips it")
      ->check(CLI::Range(0, 600))
      ->capture_default_str();
  parser.add_option("--profile", config.profiles, "timing profile to measure")
      ->check(CLI::IsMember({"lan", "local", "both"}))
      ->capture_default_str();
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  if (const auto isolated = bench::enter_network_namespace(); !isolated)
    std::fprintf(stderr,
                 "bench_membership: cannot create a network namespace (%s); traffic figures include all "
                 "other loopback traffic\n",
                 isolated.error().message.c_str());
  const bool has_serf = is_installed("serf");
  if (!has_serf)
    std::fprintf(stderr, "bench_membership: serf is not installed, so only Troupe is measured\n");
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_membership_node";
  try {
    std::vector<std::string> profiles = {config.profiles};
    if (config.profiles == "both") profiles = {"lan", "local"};
    std::map<std::string, std::map<std::string, std::vector<metric_values>>> results;
    for (int round = 0; round < config.rounds; ++round)
      for (const auto& profile : profiles) {
        results[profile]["troupe"].push_back(run_round(bench::troupe_nodes(program, profile), config, round));
        if (has_serf)
          results[profile]["serf"].push_back(run_round(bench::serf_agents(profile), config, round));
      }
    std::puts("Transport: UDP and TCP over loopback");
    std::printf("%zu agents per cluster, one process each; %d rounds\n", config.agents, config.rounds);
    for (const auto& [profile, fleets] : results) print(profile, fleets);
  } catch (const std::exception& exception) {
    return std::fprintf(stderr, "bench_membership: %s\n", exception.what()), 1;
  }
}
