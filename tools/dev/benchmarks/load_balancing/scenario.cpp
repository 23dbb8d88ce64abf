#include "scenario.hpp"

#include <local_cluster/readiness.hpp>
#include <thread>

#include <troupe/ids.hpp>

#include "load_balancing.troupe.hpp"
#include "runtime/clock.hpp"

namespace troupe::load_balancing {

namespace {

constexpr auto victim = "worker-1";
constexpr auto newcomer = "newcomer-1";
constexpr double slow_factor = 20;
constexpr duration ready_timeout = std::chrono::seconds(20);
constexpr duration control_timeout = std::chrono::seconds(2);

void sleep_until(time_point deadline) {
  if (const auto remaining = deadline - runtime::now(); remaining > duration::zero())
    std::this_thread::sleep_for(remaining);
}

local::cluster_file make_cluster_file(const std::filesystem::path& log_directory) {
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_load_balancing_server";
  const std::vector<std::string> arguments = {"--executions", log_directory.string()};
  auto cold_arguments = arguments;
  cold_arguments.insert(cold_arguments.end(), {"--cold-factor", "10", "--cold-duration", "3s"});
  return {"choice", {{"worker", program, replicas, arguments}, {"newcomer", program, 0, cold_arguments}}, {}};
}

}  // namespace

std::string_view to_string(scenario value) {
  switch (value) {
    case scenario::healthy:
      return "healthy";
    case scenario::slow:
      return "slow";
    case scenario::sinkhole:
      return "sinkhole";
    case scenario::frozen:
      return "frozen";
    case scenario::cold_start:
      return "cold_start";
    case scenario::rolling_restart:
      return "rolling_restart";
  }
  return "?";
}

std::string_view description_of(scenario value) {
  switch (value) {
    case scenario::healthy:
      return "all 5 replicas are healthy";
    case scenario::slow:
      return "one of 5 replicas takes 20 times as long";
    case scenario::sinkhole:
      return "one of 5 replicas fails every call immediately";
    case scenario::frozen:
      return "one of 5 replicas is frozen (SIGSTOP) for the first half of the run";
    case scenario::cold_start:
      return "a sixth replica joins and is 10 times as slow for its first 3 s";
    case scenario::rolling_restart:
      return "each of the 5 replicas in turn is stopped (SIGTERM) and restarted";
  }
  return "?";
}

std::string_view affected_replica(scenario value) {
  switch (value) {
    case scenario::slow:
    case scenario::sinkhole:
    case scenario::frozen:
      return victim;
    case scenario::cold_start:
      return newcomer;
    case scenario::healthy:
    case scenario::rolling_restart:
      return "";
  }
  return "";
}

result<fixture> fixture::create(const std::filesystem::path& directory) {
  const auto logs = directory / "executions";
  std::error_code failure;
  std::filesystem::create_directories(logs, failure);
  if (failure) return error{code::unavailable, "cannot create " + logs.string() + ": " + failure.message()};
  auto cluster = local::start_ready(make_cluster_file(logs), directory / "cluster");
  if (!cluster) return cluster.error();
  auto control = local::observe(*cluster);
  if (!control) return control.error();
  return fixture(std::move(*cluster), std::move(*control), logs);
}

result<void> fixture::configure_victim(double slowness, bool failing) {
  const auto victim_id = node_id_of(cluster_.name(), victim);
  const auto reply = control_.client<bench::Work>()
                         .behave(slowness, failing)
                         .to_node(victim_id)
                         .timeout(control_timeout)
                         .result()
                         .wait();
  if (!reply) return error{reply.error().code, reply.error().explain()};
  return {};
}

result<void> fixture::restart_replicas() {
  for (unsigned number = 1; number <= replicas; ++number) {
    const auto name = "worker-" + std::to_string(number);
    if (const auto restarted = cluster_.restart(name); !restarted) return restarted.error();
    if (auto ready = local::wait_until_ready(cluster_, {name}, ready_timeout); !ready) return ready;
  }
  return {};
}

result<void> fixture::run_scenario(scenario selected, duration length) {
  const auto end_time = runtime::now() + length;
  result<void> status;
  switch (selected) {
    case scenario::healthy:
      break;
    case scenario::slow:
      status = configure_victim(slow_factor, false);
      break;
    case scenario::sinkhole:
      status = configure_victim(1, true);
      break;
    case scenario::frozen:
      status = cluster_.pause(victim);
      sleep_until(end_time - length / 2);
      if (status) status = cluster_.resume(victim);
      break;
    case scenario::cold_start:
      if (const auto added = cluster_.add("newcomer"); !added) status = added.error();
      break;
    case scenario::rolling_restart:
      status = restart_replicas();
      break;
  }
  sleep_until(end_time);
  return status;
}

result<void> fixture::restore() {
  if (cluster_.find(newcomer))
    if (const auto removed = cluster_.remove(newcomer); !removed) return removed.error();
  if (auto ready = local::wait_until_ready(cluster_, {}, ready_timeout); !ready) return ready;
  return configure_victim(1, false);
}

result<void> fixture::shut_down() {
  (void)control_.stop();
  const auto stopped = cluster_.down();
  if (!stopped) return stopped.error();
  return {};
}

}  // namespace troupe::load_balancing
