#include "incidents.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <local_cluster/readiness.hpp>
#include <thread>

#include <signal.h>

#include "runtime/clock.hpp"

namespace troupe::demo {

namespace {

constexpr auto poll_interval = std::chrono::milliseconds(10);
constexpr duration settle_time = std::chrono::milliseconds(800);
constexpr duration baseline_window = std::chrono::seconds(2);
constexpr duration injected_delay = std::chrono::milliseconds(100);
constexpr duration start_timeout = std::chrono::seconds(20);

std::string format_percent(double share) { return std::to_string(std::lround(share * 100)) + "%"; }

/// Measures one incident, from construction until `finish`.
class incident_tracker {
 public:
  incident_tracker(fixture& env, std::string name, std::string description) : env_(env) {
    record_.name = std::move(name);
    record_.description = std::move(description);
    started_ = runtime::now();
  }

  duration elapsed() const { return runtime::now() - started_; }

  /// Polls `condition` and returns the time from the start of the incident until it held. Returns
  /// `std::nullopt` if it does not hold within `limit` of the start.
  template <class Condition>
  std::optional<duration> time_until(duration limit, Condition condition) const {
    while (elapsed() < limit) {
      if (condition()) return elapsed();
      std::this_thread::sleep_for(poll_interval);
    }
    return std::nullopt;
  }

  void sleep_until(duration offset) const {
    if (elapsed() < offset) std::this_thread::sleep_for(offset - elapsed());
  }

  incident& record() { return record_; }

  incident finish() {
    // Wait for the calls that are still in flight, because they also count toward this incident.
    const auto end = runtime::now();
    std::this_thread::sleep_for(settle_time);
    const auto& calls = env_.queries();
    record_.before = calls.summarize(started_ - baseline_window, started_);
    record_.first_second = calls.summarize(started_, started_ + std::chrono::seconds(1));
    record_.during = calls.summarize(started_, end);
    record_.added_p99 = std::max(duration{0}, record_.first_second.p99 - record_.before.p99);
    return std::move(record_);
  }

 private:
  fixture& env_;
  incident record_;
  time_point started_;
};

bool is_serving(const fixture& env, const std::string& service, const std::string& node) {
  const auto view = env.view_from_fronts(service, node);
  return view.known && !view.avoided;
}

result<incident> kill_replica(fixture& env, duration length) {
  incident_tracker tracker(env, "kill", std::string("SIGKILL to ") + killed_node);
  if (const auto status = env.cluster().kill(killed_node, SIGKILL); !status) return status.error();
  tracker.record().avoided_after =
      tracker.time_until(length, [&] { return env.view_from_fronts("search.Shard.0", killed_node).avoided; });
  tracker.record().dead_after =
      tracker.time_until(length, [&] { return env.member_state(killed_node) == "dead"; });
  tracker.sleep_until(length / 2);
  tracker.record().note = "the other replica took over";
  return tracker.finish();
}

result<incident> freeze_half(fixture& env, duration length) {
  const std::array<std::string, 2> frozen = {"shard1-2", "shard1-4"};
  const auto for_both = [&](auto condition) {
    return [&frozen, condition] { return std::ranges::all_of(frozen, condition); };
  };
  const auto bytes_sent = [&] { return env.bytes_sent_to(frozen[0]) + env.bytes_sent_to(frozen[1]); };
  incident_tracker tracker(env, "freeze", "SIGSTOP to two of shard1's four replicas, then SIGCONT");
  for (const auto& node : frozen)
    if (const auto status = env.cluster().pause(node); !status) return status.error();
  tracker.record().avoided_after = tracker.time_until(
      length,
      for_both([&](const auto& node) { return env.view_from_fronts("search.Shard.1", node).avoided; }));
  tracker.sleep_until(std::chrono::seconds(1));
  const auto sent_early = bytes_sent();
  tracker.record().dead_after = tracker.time_until(
      length, for_both([&](const auto& node) { return env.member_state(node) == "dead"; }));
  tracker.sleep_until(length * 3 / 4);
  const auto sent_total = bytes_sent();
  // `bytes_sent_to` counts only open connections, so its total decreases if the frontends have disconnected
  // from the nodes after they were declared dead. Report 0 in that case.
  tracker.record().late_bytes_sent = sent_total > sent_early ? sent_total - sent_early : 0;
  const auto resumed_at = tracker.elapsed();
  for (const auto& node : frozen)
    if (const auto status = env.cluster().resume(node); !status) return status.error();
  const auto serving_at =
      tracker.time_until(resumed_at + start_timeout,
                         for_both([&](const auto& node) { return is_serving(env, "search.Shard.1", node); }));
  if (serving_at) tracker.record().serving_after = *serving_at - resumed_at;
  tracker.record().note =
      "they were sent " + std::to_string(*tracker.record().late_bytes_sent) + " bytes after the first second";
  return tracker.finish();
}

result<incident> add_replica(fixture& env, duration length) {
  incident_tracker tracker(env, "add", "started another replica of shard0");
  const auto added = env.cluster().add("shard0");
  if (!added) return added.error();
  tracker.record().serving_after =
      tracker.time_until(start_timeout, [&] { return is_serving(env, "search.Shard.0", *added); });
  tracker.sleep_until(length / 2);
  tracker.record().note = *added + " is serving";
  return tracker.finish();
}

result<incident> slow_down_replica(fixture& env, duration length) {
  const auto earlier = env.request_counts();
  std::this_thread::sleep_for(std::chrono::seconds(1));
  const auto before = env.request_counts();
  incident_tracker tracker(env, "slow",
                           "added " + format_duration(injected_delay) + " of latency to shard2-1");
  if (const auto status = env.inject_delay("shard2-1", "search.Shard.2", injected_delay); !status)
    return status.error();
  tracker.sleep_until(std::chrono::seconds(1));
  const auto middle = env.request_counts();
  tracker.sleep_until(length / 2);
  const auto after = env.request_counts();
  if (const auto status = env.inject_delay("shard2-1", "search.Shard.2", duration{0}); !status)
    return status.error();
  const auto share = [](auto& from, auto& to) {
    const auto requests_to = [&](const char* node) {
      const auto a = from.find(node);
      const auto b = to.find(node);
      return a == from.end() || b == to.end() ? 0. : static_cast<double>(b->second - a->second);
    };
    const auto slow_requests = requests_to("shard2-1");
    const auto total_requests = slow_requests + requests_to("shard2-2");
    return total_requests > 0 ? slow_requests / total_requests : 0;
  };
  tracker.record().note = "its share of the traffic went from " + format_percent(share(earlier, before)) +
                          " to " + format_percent(share(middle, after));
  return tracker.finish();
}

result<incident> restart_replica(fixture& env, duration length) {
  incident_tracker tracker(env, "restart", "SIGTERM to shard1-1, then a restart");
  if (const auto status = env.cluster().restart("shard1-1"); !status) return status.error();
  const auto restart_time = tracker.elapsed();
  if (const auto ready = local::wait_until_ready(env.cluster(), {"shard1-1"}, start_timeout); !ready)
    return ready.error();
  tracker.record().serving_after =
      tracker.time_until(start_timeout, [&] { return is_serving(env, "search.Shard.1", "shard1-1"); });
  tracker.sleep_until(length / 2);
  tracker.record().note = "it drained and restarted in " + format_duration(restart_time);
  return tracker.finish();
}

result<incident> kill_streaming_replica(fixture& env, duration length) {
  const auto before = env.ticks();
  incident_tracker tracker(env, "stream", "SIGKILL to " + before.replica + ", the source of the ticks");
  if (const auto status = env.cluster().kill(before.replica, SIGKILL); !status) return status.error();
  tracker.record().serving_after =
      tracker.time_until(length, [&] { return env.ticks().replica != before.replica; });
  tracker.sleep_until(length / 4);
  const auto after = env.ticks();
  tracker.record().note = "resumed on " + after.replica + ", " +
                          std::to_string(after.ticks.out_of_sequence - before.ticks.out_of_sequence) +
                          " lost or duplicated";
  if (const auto status = env.cluster().restart(before.replica); !status) return status.error();
  return tracker.finish();
}

}  // namespace

result<std::vector<incident>> run_incidents(fixture& env, duration length, const announce_fn& announce) {
  struct scenario {
    const char* announcement;
    result<incident> (*run)(fixture&, duration);
  };
  constexpr scenario scenarios[] = {
      {"killing a replica (SIGKILL)", kill_replica},
      {"freezing half of a service's replicas at once (SIGSTOP)", freeze_half},
      {"adding a replica", add_replica},
      {"slowing down a replica", slow_down_replica},
      {"restarting a replica", restart_replica},
      {"killing a replica in the middle of a stream", kill_streaming_replica},
  };
  std::vector<incident> incidents;
  for (const auto& step : scenarios) {
    announce(step.announcement);
    auto outcome = step.run(env, length);
    if (!outcome)
      return error{outcome.error().code, std::string(step.announcement) + ": " + outcome.error().message};
    incidents.push_back(std::move(*outcome));
  }
  return incidents;
}

}  // namespace troupe::demo
