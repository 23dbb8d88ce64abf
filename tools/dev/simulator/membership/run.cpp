#include "run.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "run_meter.hpp"

namespace troupe::simulator {

namespace {

constexpr duration convergence_poll_interval = 50ms;
/// The minimum time to keep measuring after the last fault, so that the recovery traffic is included.
constexpr duration min_recovery_window = 10s;

bool is_network_fault(fault_kind kind) {
  return kind == fault_kind::loss || kind == fault_kind::delay || kind == fault_kind::cut;
}

const char* fault_name(fault_kind kind) {
  switch (kind) {
    case fault_kind::loss:
      return "loss";
    case fault_kind::delay:
      return "delay";
    case fault_kind::cut:
      return "cut";
    case fault_kind::pause:
      return "pause";
    case fault_kind::block:
      return "block";
    case fault_kind::crash:
      return "crash";
    case fault_kind::restart:
      return "restart";
    case fault_kind::leave:
      return "leave";
    case fault_kind::join:
      return "join";
    case fault_kind::publish:
      return "publish";
    case fault_kind::drain:
      return "drain";
  }
  return "";
}

/// Applies a scenario's faults to a simulated cluster and collects the results.
class scenario_runner {
 public:
  scenario_runner(const cluster_scenario& config, std::uint64_t seed)
      : config_(config),
        random_(mix(seed + 77)),
        cluster_(options_for(config, seed)),
        meter_(config, cluster_),
        start_time_(cluster_.now()) {}

  cluster_outcome run() {
    start_cluster();
    schedule_faults();
    while (!cluster_.checker().first_violation() && !events_.empty()) {
      advance_to(events_.next_time());
      dispatch(events_.pop().payload);
    }
    last_fault_end_ = std::max(last_fault_end_, start_time_);
    await_convergence();
    advance_to(std::max(
        {cluster_.now(), start_time_ + config_.run_duration, last_fault_end_ + min_recovery_window}));
    if (verifies_views_) cluster_.verify_views();
    return collect_outcome();
  }

 private:
  enum class action_type : std::uint8_t { trigger, inject, end_fault, restart, leave, check_crash };
  struct run_event {
    action_type type = action_type::trigger;
    std::uint32_t fault_index = 0;
    std::uint32_t node = 0;
    time_point since{};
  };

  static cluster_options options_for(const cluster_scenario& config, std::uint64_t seed) {
    cluster_options options{.protocol = with_settings({}, config.settings).value(),
                            .network = config.network,
                            .skew = config.skew,
                            .services = config.services};
    options.protocol.max_members = std::max<std::size_t>(options.protocol.max_members, config.nodes + 16);
    options.max_tracked_views =
        std::max<std::size_t>(config.nodes <= 2100 ? config.nodes : 64, has_churn(config) ? 1'000'000 : 0);
    options.seed = seed;
    return options;
  }
  static bool has_churn(const cluster_scenario& config) {
    return config.nodes <= 512 &&
           std::any_of(config.faults.begin(), config.faults.end(),
                       [](const fault& spec) { return spec.kind == fault_kind::join; });
  }

  // --- Startup -----------------------------------------------------------------------------------------

  void start_cluster() {
    verifies_views_ =
        config_.settings.contains("event_interval") && config_.settings.at("event_interval") == 0;
    if (config_.start == start_mode::together) {
      cluster_.start_together(config_.nodes);
      cluster_.run(1s);
      start_time_ = cluster_.now();
      return meter_.begin();
    }
    std::vector<std::pair<duration, std::uint32_t>> start_times;
    for (std::uint32_t node = 0; node < config_.nodes; ++node) {
      cluster_.add_node();
      start_times.emplace_back(from_seconds(to_seconds(config_.start_window) * random_.uniform()), node);
    }
    start_times.front().first = duration{0};
    std::sort(start_times.begin(), start_times.end());
    for (const auto& [offset, node] : start_times) {
      cluster_.run_to(start_time_ + offset);
      cluster_.start(node, {0});
    }
    const auto formation_time = cluster_.run_until(
        std::max(config_.run_duration, config_.settle), [&] { return cluster_.has_converged(); },
        convergence_poll_interval);
    if (formation_time)
      meter_.on_formed();
    else if (config_.settle > duration{0})
      cluster_.checker().expect_convergence(cluster_.now() - start_time_, cluster_.now());
    meter_.on_started();
    start_time_ = cluster_.now();
    meter_.begin();
  }

  void schedule_faults() {
    for (std::uint32_t k = 0; k < config_.faults.size(); ++k) {
      const auto& spec = config_.faults[k];
      events_.push(start_time_ + spec.at, {action_type::trigger, k, 0, {}});
    }
  }

  // --- Faults ------------------------------------------------------------------------------------------

  bool is_eligible(std::uint32_t node) const {
    return cluster_.is_running(node) && !cluster_.is_unresponsive(node) && !selected_nodes_.contains(node);
  }

  std::vector<std::uint32_t> select_nodes(const fault& spec) {
    if (!spec.nodes.empty()) return spec.nodes;
    auto target_count =
        spec.share > 0 ? static_cast<std::uint32_t>(
                             std::lround(spec.share * static_cast<double>(cluster_.running_nodes().size())))
                       : spec.count;
    if (target_count == 0 && !is_network_fault(spec.kind)) target_count = 1;
    std::vector<std::uint32_t> candidates;
    for (const auto node : cluster_.running_nodes())
      if (is_eligible(node)) candidates.push_back(node);
    random_.sample(candidates, target_count);
    return candidates;
  }

  std::vector<std::uint32_t> pick_seeds(std::uint32_t except) {
    std::vector<std::uint32_t> seeds;
    for (const auto node : cluster_.running_nodes())
      if (node != except) seeds.push_back(node);
    // Use up to three seed nodes. If all peers that a node knew have stopped or changed their IP address, it
    // can only rejoin through a seed node.
    random_.sample(seeds, 3);
    return seeds;
  }

  time_point end_of_run() const { return start_time_ + config_.run_duration; }

  void trigger_fault(const run_event& event) {
    const auto& spec = config_.faults[event.fault_index];
    const auto now = cluster_.now();
    if (spec.interval > duration{0}) {
      const auto until = spec.until > duration{0} ? start_time_ + spec.until : end_of_run();
      if (now + spec.interval < until)
        events_.push(now + spec.interval, {action_type::trigger, event.fault_index, 0, {}});
    }
    if (is_network_fault(spec.kind)) return begin_fault(event.fault_index);
    for (const auto node : spec.kind == fault_kind::join
                               ? std::vector<std::uint32_t>(std::max(spec.count, 1u))
                               : select_nodes(spec)) {
      const auto offset = from_seconds(to_seconds(spec.spread) * random_.uniform());
      if (spec.kind != fault_kind::join) selected_nodes_.insert(node);
      if (offset > duration{0})
        events_.push(now + offset, {action_type::inject, event.fault_index, node, {}});
      else
        inject_fault(event.fault_index, node);
    }
  }

  void begin_fault(std::uint32_t fault_index) {
    auto spec = config_.faults[fault_index];
    spec.nodes = select_nodes(spec);
    if (spec.kind == fault_kind::cut && spec.nodes.empty()) return;
    const bool is_minority = spec.nodes.size() * 2 < cluster_.size();
    if (is_minority)
      for (const auto node : spec.nodes) cluster_.checker().mark_anomalous(node);
    ++fired_faults_[fault_name(spec.kind)];
    const auto end_time =
        spec.fault_duration > duration{0} ? cluster_.now() + spec.fault_duration : end_of_run();
    active_faults_.emplace_back(fault_index, spec);
    events_.push(end_time, {action_type::end_fault, fault_index, 0, {}});
    apply_faults();
  }

  void end_fault(std::uint32_t fault_index) {
    const auto found = std::find_if(active_faults_.begin(), active_faults_.end(),
                                    [&](const auto& active) { return active.first == fault_index; });
    if (found != active_faults_.end()) active_faults_.erase(found);
    apply_faults();
    last_fault_end_ = std::max(last_fault_end_, cluster_.now());
  }

  void apply_faults() {
    std::vector<fault> faults;
    for (const auto& [fault_index, spec] : active_faults_) faults.push_back(spec);
    cluster_.set_faults(faults);
    meter_.set_active_faults(faults.size());
  }

  std::uint32_t running_count() const { return cluster_.checker().running_count(); }

  void inject_fault(std::uint32_t fault_index, std::uint32_t node) {
    const auto& spec = config_.faults[fault_index];
    if (spec.kind == fault_kind::join) return join_new_node(fault_index);
    if (node >= cluster_.size()) return;
    selected_nodes_.erase(node);
    const bool is_responsive = cluster_.is_running(node) && !cluster_.is_unresponsive(node);
    // Skip a node that is stopped or unresponsive, except that an unresponsive process can still be killed.
    if (!is_responsive &&
        !(cluster_.is_running(node) && (spec.kind == fault_kind::crash || spec.kind == fault_kind::restart)))
      return;
    if (spec.kind == fault_kind::leave || spec.kind == fault_kind::crash)
      if (running_count() <= 2) return;
    ++fired_faults_[fault_name(spec.kind)];
    last_fault_end_ = std::max(last_fault_end_, cluster_.now());
    switch (spec.kind) {
      case fault_kind::pause:
      case fault_kind::block:
        cluster_.checker().mark_anomalous(node);
        if (spec.kind == fault_kind::pause)
          cluster_.pause(node, spec.fault_duration);
        else
          cluster_.block(node, spec.fault_duration);
        last_fault_end_ = std::max(last_fault_end_, cluster_.now() + spec.fault_duration);
        events_.push(cluster_.now() + spec.fault_duration,
                     {action_type::end_fault, fault_index, node, cluster_.now()});
        return;
      case fault_kind::crash:
        cluster_.crash(node);
        return events_.push(cluster_.now() + detection_bound(),
                            {action_type::check_crash, fault_index, node, cluster_.now()});
      case fault_kind::restart:
        cluster_.crash(node);
        return events_.push(cluster_.now() + spec.downtime, {action_type::restart, fault_index, node, {}});
      case fault_kind::leave:
        return cluster_.leave(node, spec.downtime);
      case fault_kind::publish:
        return cluster_.publish(node, config_.services);
      case fault_kind::drain:
        return cluster_.set_mode(node, membership::mode::draining);
      default:
        return;
    }
  }

  void join_new_node(std::uint32_t fault_index) {
    const auto& spec = config_.faults[fault_index];
    const auto node = cluster_.add_node();
    cluster_.start(node, pick_seeds(node));
    ++fired_faults_["join"];
    last_fault_end_ = std::max(last_fault_end_, cluster_.now());
    if (spec.fault_duration > duration{0})
      events_.push(cluster_.now() + spec.fault_duration, {action_type::leave, fault_index, node, {}});
  }

  duration detection_bound() const { return detection_bound_for(running_count()); }

  duration detection_bound_for(std::size_t live) const {
    const auto bounds = membership::suspicion_bounds_for(cluster_.options().protocol, live);
    const auto& timing = cluster_.options().protocol;
    return from_seconds((to_seconds(bounds.max_timeout) + 20 * to_seconds(timing.probe_interval)) *
                        (1 + config_.skew)) +
           timing.death_batch_window + 10s;
  }

  void check_crash(const run_event& event) {
    const bool has_restarted = cluster_.is_running(event.node);
    if (has_restarted || last_restart_ > event.since || !cluster_.is_calm_since(event.since)) return;
    // If at least half of the nodes are gone, each survivor must first rule out that it is itself cut off
    // from the network. Allow twice the normal detection time in that case.
    const bool lost_majority = 2 * running_count() <= config_.nodes;
    if (lost_majority && cluster_.now() - event.since < 2 * detection_bound_for(config_.nodes))
      return events_.push(event.since + 2 * detection_bound_for(config_.nodes), event);
    cluster_.checker().expect_crash_detected(event.node, cluster_.now() - event.since, cluster_.now());
  }

  void dispatch(const run_event& event) {
    switch (event.type) {
      case action_type::trigger:
        return trigger_fault(event);
      case action_type::inject:
        return inject_fault(event.fault_index, event.node);
      case action_type::end_fault:
        if (is_network_fault(config_.faults[event.fault_index].kind)) end_fault(event.fault_index);
        return;
      case action_type::restart: {
        if (cluster_.is_running(event.node)) return;
        last_restart_ = cluster_.now();
        const auto& spec = config_.faults[event.fault_index];
        cluster_.start(event.node, pick_seeds(event.node), spec.disk, spec.address);
        last_fault_end_ = std::max(last_fault_end_, cluster_.now());
        return;
      }
      case action_type::leave:
        if (cluster_.is_running(event.node) && running_count() > 2)
          cluster_.leave(event.node, config_.faults[event.fault_index].downtime);
        last_fault_end_ = std::max(last_fault_end_, cluster_.now());
        return;
      case action_type::check_crash:
        return check_crash(event);
    }
  }

  // --- Time --------------------------------------------------------------------------------------------

  void advance_to(time_point until) {
    while (meter_.next_sample() <= until && !cluster_.checker().first_violation()) {
      cluster_.run_to(meter_.next_sample());
      meter_.sample();
      if (verifies_views_ && meter_.sample_count() % 5 == 0) cluster_.verify_views();
    }
    cluster_.run_to(until);
  }

  /// Waits for the last fault to end, then runs until all member lists are correct or the time limit passes.
  void await_convergence() {
    const auto since = std::max(last_fault_end_, meter_.measured_from());
    if (cluster_.now() < since) advance_to(since);
    const auto limit = std::max(end_of_run(), cluster_.now()) + config_.settle;
    while (!cluster_.checker().first_violation() && !cluster_.has_converged() && cluster_.now() < limit)
      advance_to(std::min(cluster_.now() + convergence_poll_interval, limit));
    if (cluster_.has_converged()) {
      if (last_fault_end_ > start_time_) meter_.on_converged(since);
    } else if (config_.settle > duration{0}) {
      cluster_.checker().expect_convergence(config_.settle, cluster_.now());
    }
    if (verifies_views_) advance_to(cluster_.now() + 5s);
  }

  // --- Results -----------------------------------------------------------------------------------------

  cluster_outcome collect_outcome() {
    auto run_outcome = meter_.finish(last_fault_end_);
    count_fired_faults();
    run_outcome.first_violation = cluster_.checker().first_violation();
    run_outcome.fired_faults = std::move(fired_faults_);
    run_outcome.trace_hash = cluster_.trace_hash();
    return run_outcome;
  }

  void count_fired_faults() {
    const auto& network = cluster_.network_counters();
    const auto& stats = cluster_.stats();
    const auto record_count = [&](const char* name, std::uint64_t count) {
      if (count > 0) fired_faults_[name] = count;
    };
    record_count("packets lost", network.lost);
    record_count("packets cut", network.cut);
    record_count("packets late", network.reordered);
    record_count("packets duplicated", network.duplicated);
    record_count("packets replayed", stats.replays);
    record_count("streams broken", network.streams_broken);
    record_count("sockets full", stats.socket_overflows);
    record_count("disks lost", stats.lost_disks);
  }

  const cluster_scenario& config_;
  random_source random_;
  cluster cluster_;
  run_meter meter_;
  time_point start_time_;
  time_point last_fault_end_{};  // when the last fault ended
  time_point last_restart_{};
  bool verifies_views_ = false;
  event_queue<run_event> events_;
  std::vector<std::pair<std::uint32_t, fault>> active_faults_;
  std::set<std::uint32_t> selected_nodes_;  // nodes selected for a fault that has not been applied yet
  std::map<std::string, std::uint64_t> fired_faults_;
};

}  // namespace

cluster_outcome run_scenario(const cluster_scenario& config, std::uint64_t seed) {
  return scenario_runner(config, seed).run();
}

void add_quantiles(const std::map<std::string, std::vector<double>>& samples,
                   std::map<std::string, double>& metrics) {
  for (const auto& [name, values] : samples) {
    auto sorted = values;
    std::sort(sorted.begin(), sorted.end());
    const auto quantile = [&](double share) {
      const auto rank = static_cast<std::size_t>(std::ceil(share * static_cast<double>(sorted.size())));
      return sorted[std::clamp<std::size_t>(rank, 1, sorted.size()) - 1];
    };
    metrics[name + "_p50"] = quantile(.5);
    metrics[name + "_p99"] = quantile(.99);
    metrics[name + "_max"] = sorted.back();
  }
}

}  // namespace troupe::simulator
