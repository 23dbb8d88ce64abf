#include "random_faults.hpp"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <set>

#include <troupe/random.hpp>

namespace troupe::simulator {

namespace {

constexpr std::uint32_t min_random_nodes = 5, max_random_nodes = 64;

class schedule_generator {
 public:
  explicit schedule_generator(std::uint64_t seed) : random_(mix(seed ^ 0x5eed)) {}

  cluster_scenario generate(std::uint64_t seed) {
    cluster_scenario schedule;
    schedule.seed = seed;
    schedule.title = "random faults, seed " + std::to_string(seed);
    // Favor small clusters, which run faster and hit more edge cases. Two thirds have fewer than 16 nodes.
    schedule.nodes = chance(.66) ? random_int(min_random_nodes, 15) : random_int(16, max_random_nodes);
    schedule.start = chance(.25) ? start_mode::from_seed : start_mode::together;
    schedule.start_window = random_duration(0, 3);
    schedule.services = chance(.1) ? 60 : random_int(1, 3);
    schedule.skew = chance(.5) ? .05 : 0;
    schedule.network.loss = chance(.3) ? random_real(0, .05) : 0;
    schedule.network.max_delay = chance(.3) ? 60ms : 2ms;
    schedule.network.reordered = chance(.4) ? random_real(0, .2) : 0;
    schedule.network.reorder_delay = random_duration(.01, .5);
    schedule.network.duplicated = chance(.4) ? random_real(0, .3) : 0;
    schedule.network.replayed = chance(.3) ? random_real(0, .1) : 0;
    // Disable event batching in half of the runs, so that each member list can be checked against the events
    // that its node has emitted.
    if (chance(.5)) schedule.settings["event_interval"] = 0;
    const auto fault_period = random_duration(60, chance(.3) ? 300 : 120);
    const auto count = random_int(3, 24);
    for (std::uint32_t k = 0; k < count; ++k)
      schedule.faults.push_back(random_fault(schedule.nodes, fault_period));
    std::sort(schedule.faults.begin(), schedule.faults.end(),
              [](const fault& a, const fault& b) { return a.at < b.at; });
    schedule.run_duration = fault_period + 90s;
    schedule.settle = 180s;
    return schedule;
  }

 private:
  /// Returns a random number between `low` and `high`. It is rounded to three decimals, so that it is
  /// reproduced exactly when written to a scenario file.
  double random_real(double low, double high) { return std::round(random_.between(low, high) * 1000) / 1000; }
  bool chance(double probability) { return random_.uniform() < probability; }
  std::uint32_t random_int(std::uint32_t low, std::uint32_t high) {
    return low + random_.below(high - low + 1);
  }
  duration random_duration(double low, double high) {
    return std::chrono::duration_cast<duration>(
        std::chrono::milliseconds(static_cast<std::int64_t>(random_.between(low, high) * 1000)));
  }
  std::vector<std::uint32_t> random_nodes(std::uint32_t node_count, std::uint32_t max_count) {
    std::set<std::uint32_t> drawn;
    const auto target_count = random_int(1, std::max(1u, max_count));
    while (drawn.size() < target_count) drawn.insert(random_.below(node_count));
    return {drawn.begin(), drawn.end()};
  }

  fault random_fault(std::uint32_t nodes, duration until) {
    static constexpr fault_kind kinds[] = {
        fault_kind::loss,    fault_kind::loss,    fault_kind::delay, fault_kind::cut,   fault_kind::cut,
        fault_kind::pause,   fault_kind::pause,   fault_kind::block, fault_kind::crash, fault_kind::restart,
        fault_kind::restart, fault_kind::restart, fault_kind::leave, fault_kind::join,  fault_kind::publish,
        fault_kind::publish, fault_kind::drain,
    };
    fault spec;
    spec.kind = kinds[random_.below(std::size(kinds))];
    spec.at = random_duration(5, to_seconds(until));
    // End every fault within a second of `until`, so that the cluster can converge afterward.
    spec.fault_duration = std::min(random_duration(.1, chance(.2) ? 90 : 20), until - spec.at + 1s);
    spec.direction = static_cast<fault_direction>(random_.below(3));
    spec.disk = chance(.3) ? disk::lost : disk::kept;
    spec.address = chance(.3) ? new_address::another : new_address::same;
    spec.downtime = chance(.5) ? random_duration(.01, 1) : random_duration(1, 40);
    if (spec.kind == fault_kind::loss) {
      spec.rate = random_real(.05, 1);
      if (chance(.7)) spec.nodes = random_nodes(nodes, nodes / 4);
      if (!spec.nodes.empty() && chance(.3)) spec.peers = random_nodes(nodes, nodes / 2);
      if (spec.nodes.empty()) spec.rate = random_real(.05, .5);
    } else if (spec.kind == fault_kind::delay) {
      spec.delay = random_duration(.02, 1);
      spec.nodes = random_nodes(nodes, nodes / 4);
    } else if (spec.kind == fault_kind::cut) {
      spec.nodes = random_nodes(nodes, nodes / 2);
      if (chance(.3)) spec.peers = random_nodes(nodes, nodes / 2);
    } else if (spec.kind != fault_kind::join) {
      spec.nodes = random_nodes(nodes, std::max(1u, nodes / 8));
    }
    if (spec.kind == fault_kind::join) spec.fault_duration = chance(.5) ? duration{0} : spec.fault_duration;
    if (spec.kind == fault_kind::leave) spec.downtime = chance(.5) ? random_duration(0, .05) : 2s;
    return spec;
  }

  random_source random_;
};

class schedule_shrinker {
 public:
  schedule_shrinker(cluster_scenario failing, const std::function<bool(const cluster_scenario&)>& fails,
                    int max_runs)
      : best_(std::move(failing)), fails_(fails), runs_left_(max_runs) {}

  cluster_scenario run() {
    drop_faults();
    relax_conditions();
    reduce_nodes();
    shorten_durations();
    drop_faults();
    return best_;
  }

 private:
  bool try_candidate(cluster_scenario smaller) {
    if (runs_left_ <= 0) return false;
    --runs_left_;
    if (!fails_(smaller)) return false;
    best_ = std::move(smaller);
    return true;
  }

  void drop_faults() {
    for (std::size_t chunk = std::max<std::size_t>(1, best_.faults.size() / 2);; chunk /= 2) {
      for (std::size_t index = 0; index < best_.faults.size() && runs_left_ > 0;) {
        auto smaller = best_;
        const auto chunk_begin = smaller.faults.begin() + static_cast<std::ptrdiff_t>(index);
        smaller.faults.erase(chunk_begin, chunk_begin + static_cast<std::ptrdiff_t>(
                                                            std::min(chunk, best_.faults.size() - index)));
        if (!try_candidate(std::move(smaller))) index += chunk;
      }
      if (chunk <= 1) return;
    }
  }

  void relax_conditions() {
    const auto try_change = [&](auto change) {
      auto smaller = best_;
      change(smaller);
      try_candidate(std::move(smaller));
    };
    if (best_.network.loss > 0) try_change([](auto& candidate) { candidate.network.loss = 0; });
    if (best_.network.reordered > 0) try_change([](auto& candidate) { candidate.network.reordered = 0; });
    if (best_.network.duplicated > 0) try_change([](auto& candidate) { candidate.network.duplicated = 0; });
    if (best_.network.replayed > 0) try_change([](auto& candidate) { candidate.network.replayed = 0; });
    if (best_.skew > 0) try_change([](auto& candidate) { candidate.skew = 0; });
    if (best_.start == start_mode::from_seed)
      try_change([](auto& candidate) { candidate.start = start_mode::together; });
    if (best_.services > 1) try_change([](auto& candidate) { candidate.services = 1; });
  }

  void reduce_nodes() {
    for (auto target_count = best_.nodes / 2; target_count >= 2 && runs_left_ > 0;) {
      auto smaller = best_;
      smaller.nodes = target_count;
      for (auto& spec : smaller.faults) {
        const auto is_removed = [&](std::uint32_t node) { return node >= target_count; };
        const bool had_nodes = !spec.nodes.empty(), had_peers = !spec.peers.empty();
        std::erase_if(spec.nodes, is_removed);
        std::erase_if(spec.peers, is_removed);
        if ((had_nodes && spec.nodes.empty()) || (had_peers && spec.peers.empty())) spec.nodes = {0};
      }
      if (try_candidate(std::move(smaller)))
        target_count = best_.nodes / 2;
      else if (target_count + 1 >= best_.nodes)
        return;
      else
        target_count = (target_count + best_.nodes + 1) / 2;
    }
  }

  void shorten_durations() {
    for (std::size_t k = 0; k < best_.faults.size() && runs_left_ > 0; ++k)
      for (int halvings = 0; halvings < 3 && best_.faults[k].fault_duration > 1s; ++halvings) {
        auto smaller = best_;
        smaller.faults[k].fault_duration /= 2;
        if (!try_candidate(std::move(smaller))) break;
      }
    for (int halvings = 0; halvings < 3; ++halvings) {
      auto smaller = best_;
      smaller.run_duration /= 2;
      if (!try_candidate(std::move(smaller))) return;
    }
  }

  cluster_scenario best_;
  const std::function<bool(const cluster_scenario&)>& fails_;
  int runs_left_;
};

}  // namespace

cluster_scenario random_schedule(std::uint64_t seed) { return schedule_generator(seed).generate(seed); }

cluster_scenario shrink(cluster_scenario failing, const std::function<bool(const cluster_scenario&)>& fails,
                        int max_runs) {
  return schedule_shrinker(std::move(failing), fails, max_runs).run();
}

}  // namespace troupe::simulator
