#include <algorithm>
#include <functional>
#include <map>
#include <stdexcept>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/testing/simulation.hpp>

#include "base/os/fatal.hpp"
#include "testing/simulated_kernel.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

constexpr auto check_failed_prefix = "check failed: ";

duration random_duration(duration limit, random_source& rng) {
  return from_seconds(to_seconds(limit) * rng.uniform());
}
std::size_t random_index(std::size_t count, random_source& rng) {
  return rng.below(static_cast<std::uint32_t>(count));
}

}  // namespace

/// The connection between the nodes of a simulation and their store. Each operation gets the faults of the
/// node that starts it, so all nodes can share one object. The test's own operations never fail.
class store_connection {
 public:
  /// `scheduler` must outlive all operations.
  explicit store_connection(sim_scheduler& scheduler) : scheduler_(scheduler) {}

  void run(store_operation operation) {
    constexpr duration error_delay = 1ms, max_commit_delay = 2s;
    auto* const caller = scheduler_.current;
    is_used_ = is_used_ || caller != nullptr;
    const auto active = caller != nullptr ? fault_of(*caller) : store_fault{};
    if (active == store_fault{}) {
      scheduler_.current = nullptr;  // the store does not share the caller's clock
      return operation.execute([this, caller](const auto& respond) {
        scheduler_.current = caller;
        respond();
      });
    }

    const auto fail = [&](const char* message) {
      scheduler_.schedule_at(scheduler_.now() + active.delay + error_delay,
                             std::bind_front(operation.fail, message));
    };
    if (active.is_down) return fail("simulated outage");
    auto execution_time = scheduler_.now() + random_duration(active.delay, caller->random);
    store_operation::delivery deliver =
        std::bind_front(&sim_scheduler::schedule_at, &scheduler_, scheduler_.now() + active.delay);
    if (operation.is_save && caller->random.below(100) < active.lost_reply_percent) {
      fail("simulated loss of a commit's reply");
      deliver = [](const auto&) {};
      if (caller->random.below(2) == 0) execution_time += random_duration(max_commit_delay, caller->random);
    }
    scheduler_.schedule_at(execution_time, std::bind_front(std::move(operation.execute), std::move(deliver)));
  }

  /// Sets a fault for the node `target`, or for all nodes if that is empty. Overlapping faults use
  /// different `layer` numbers, so that each can be removed separately. The worst value of each field
  /// applies.
  void set_fault(const std::string& target, std::size_t layer, const store_fault& injected) {
    faults_[{target, layer}] = injected;
  }
  /// Returns true if any node has used the store.
  bool is_used() const { return is_used_; }

 private:
  store_fault fault_of(const process& caller) const {
    store_fault worst;
    for (const auto& [target, layer_fault] : faults_)
      if (target.first.empty() || target.first == caller.name)
        worst = {std::max(worst.delay, layer_fault.delay),
                 std::max(worst.lost_reply_percent, layer_fault.lost_reply_percent),
                 worst.is_down || layer_fault.is_down};
    return worst;
  }

  sim_scheduler& scheduler_;
  std::map<std::pair<std::string, std::size_t>, store_fault> faults_;
  bool is_used_ = false;
};

std::string run_plan::to_string() const {
  return faults ? fmt::format("{}:{}", seed, fmt::join(*faults, ",")) : std::to_string(seed);
}

run_record simulation::run_once(const run_plan& plan, const test& body) {
  static thread_local std::string replay;
  replay = plan.to_string();
  const os::crash_handler crash_guard([](int) {
    if (!replay.empty())
      os::write_fatal_line("The simulation crashed. To reproduce: TROUPE_REPLAY=%s\n", replay.c_str());
  });
  simulated_kernel kernel(plan.seed);
  simulation sim(kernel, plan);
  try {
    body(sim);
    sim.record_outcome(std::nullopt);
  } catch (...) {
    sim.record_outcome("the test " + describe_current_exception(), "an exception");
  }
  sim.outcome_->used_real_thread = kernel.used_real_thread();
  return *sim.outcome_;
}

simulation::simulation(simulated_kernel& kernel, const run_plan& plan)
    : cluster(plan.seed),
      kernel_(kernel),
      plan_(plan),
      store_connection_(std::make_shared<store_connection>(kernel.scheduler())) {
  store_link = std::bind_front(&store_connection::run, store_connection_);
  subnet = "127.0.0.";
  if (plan.is_traced) kernel_.scheduler().trace = &record_.trace;
  kernel_.scheduler().after_job = [this] { check_invariants(); };
}

simulation::~simulation() {
  has_returned_ = true;
  for (const auto& [process_name, instance] : processes_) instance->is_killed = true;
  kill_all();
  kernel_.drain_jobs();
  while (!fixtures_.empty()) fixtures_.pop_back();
}

// --- Nodes ---------------------------------------------------------------------------------------------

std::unique_ptr<node> simulation::make_node(const node_options& node_config) {
  const auto& gateway_config = node_config.gateway;
  if (!(gateway_config.listen + gateway_config.metrics_listen + gateway_config.otlp_endpoint).empty())
    throw std::logic_error(
        "a gateway needs a real thread and sockets and cannot be simulated; test it in a testing::cluster");
  auto& instance = kernel_.add_process(node_config.name);
  if (const auto* const previous = std::exchange(processes_[node_config.name], &instance))
    instance.clock_skew = previous->clock_skew;
  kernel_.scheduler().current = &instance;
  KJ_DEFER(kernel_.scheduler().current = nullptr);
  return cluster::make_node(node_config);
}

void simulation::halt(std::size_t index, halt_mode mode) {
  auto& instance = process_of(index);
  instance.is_killed = mode == halt_mode::killed;
  if (instance.is_killed) instance.job_delay = 0s;
  if (mode == halt_mode::paused)
    instance.is_frozen = true;
  else
    kernel_.scheduler().thaw(instance);
}

void simulation::slow_down(std::size_t index, duration amount) {
  process_of(index).job_delay = std::max<duration>(amount, 0s);
  log_event(index, "delay for each event loop job set to " + format_duration(amount));
}

void simulation::skew_clock(std::size_t index, duration amount) {
  process_of(index).clock_skew = amount;
  log_event(index, fmt::format("wall clock offset set to {:+.3f} s", to_seconds(amount)));
}

void simulation::impair_store(std::size_t index, const store_fault& injected) {
  set_store_fault(index, 0, injected);
}

void simulation::impair_whole_store(const store_fault& injected) {
  set_store_fault(std::nullopt, 0, injected);
}

void simulation::set_store_fault(std::optional<std::size_t> target, std::size_t layer,
                                 const store_fault& injected) {
  store_connection_->set_fault(target ? name(*target) : "", layer, injected);
  const auto effect = injected == store_fault{} ? "store fault removed"
                      : injected.is_down
                          ? "store unreachable"
                          : fmt::format("store delayed by {} with {}% of commit replies lost",
                                        format_duration(injected.delay), injected.lost_reply_percent);
  for (std::size_t index = 0; index < size(); ++index)
    if (!target || index == *target) log_event(index, effect);
}

// Runs the test's coroutines as scheduler events, so that they keep running while a node is being drained.
void simulation::drive_queue(runtime::run_queue& queue, const std::function<bool()>& run_pending) {
  const auto is_done = std::make_shared<bool>();
  KJ_DEFER(*is_done = true);
  std::uint64_t batches_run = 0;
  queue.items().open([this, is_done, &run_pending, &batches_run] {
    kernel_.post([is_done, &run_pending, &batches_run] {
      if (*is_done) return;
      ++batches_run;
      *is_done = run_pending();
    });
  });
  while (!*is_done) kernel_.before_blocking([&, previous = batches_run] { return batches_run > previous; });
}

// --- Checks and invariants -----------------------------------------------------------------------------

void simulation::invariant(std::string description, std::function<bool()> condition) {
  invariants_.emplace_back(std::move(description), std::move(condition));
}

void simulation::check_invariants() {
  for (const auto& [description, condition] : invariants_) {
    try {
      if (!outcome_ && !condition())
        record_outcome(check_failed_prefix + description, "invariant '" + description + "'");
    } catch (...) {
      record_outcome("an invariant " + describe_current_exception(), "invariant '" + description + "'");
    }
  }
}

void simulation::fail(const std::string& description, std::string location) {
  record_outcome(check_failed_prefix + description, std::move(location));
  throw std::runtime_error(check_failed_prefix + description);
}

void simulation::record_outcome(std::optional<std::string> failure, std::string origin) {
  if (outcome_) return;
  auto& scheduler = kernel_.scheduler();
  scheduler.trace = nullptr;
  if (failure || plan_.is_traced) record_.log = log();
  record_.failure = std::move(failure);
  record_.failure_origin = std::move(origin);
  record_.steps = scheduler.steps();
  record_.elapsed = scheduler.now() - sim_scheduler::start_time;
  outcome_ = std::exchange(record_, {});
}

// --- Random faults -------------------------------------------------------------------------------------

struct simulation::planned_fault {
  std::string description;
  std::function<void()> begin, end;
};

void simulation::start_faults(fault_options config) {
  if (config.kinds.empty() || size() == 0 || config.mean_interval < 1ms)
    throw std::logic_error(
        "start_faults() needs at least one node, at least one fault kind, and a mean_interval of 1 ms or "
        "more");
  for (const auto index : config.nodes) (void)name(index);
  fault_config_ = std::make_shared<const fault_options>(std::move(config));
  schedule_next_fault(fault_config_);
}

void simulation::stop_faults() {
  fault_config_ = nullptr;
  kernel_.before_blocking([this] { return victims_.empty() || outcome_; });
  check(eventually([this] { return has_converged(); }, 5min), "the nodes converge after the last fault");
}

void simulation::run_after(duration delay, std::function<void()> action) {
  kernel_.scheduler().schedule_at(kernel_.scheduler().now() + delay, [this, action = std::move(action)] {
    try {
      if (!has_returned_) is_busy() ? run_after(1ms, action) : action();
    } catch (...) {  // record the exception here, or it would surface in an unrelated wait of the test
      record_outcome("a random fault or the recovery from it " + describe_current_exception(), "a fault");
    }
  });
}

// Schedules a random fault, which in turn schedules the next one. Each fault has its own random number
// generator, so that it stays the same when `simulate` removes other faults to minimize a failure.
void simulation::schedule_next_fault(const std::shared_ptr<const fault_options>& config) {
  const auto number = ++fault_count_;
  random_source rng(mix(plan_.seed) + number);
  const auto delay = random_duration(2 * config->mean_interval, rng);
  run_after(delay, [this, config, number, rng]() mutable {
    if (config != fault_config_) return;
    schedule_next_fault(config);
    const auto victim = config->nodes.empty() ? random_index(size(), rng)
                                              : config->nodes[random_index(config->nodes.size(), rng)];
    if (plan_.faults && !plan_.faults->contains(number)) return;
    auto kinds = config->kinds;
    if (!store_connection_->is_used())
      std::erase_if(kinds, [](fault kind) { return kind >= fault::store_lost_reply; });
    if (kinds.empty() || !is_up(victim) || !victims_.insert(victim).second) return;
    const auto fault_duration =
        from_seconds(to_seconds(config->max_duration) * std::exp2(-5 * rng.uniform()));
    const auto planned = make_fault(kinds[random_index(kinds.size(), rng)], victim, rng);
    record_.faults[number] = timed_line(now() - sim_scheduler::start_time, name(victim),
                                        planned.description + ", for " + format_duration(fault_duration));
    planned.begin();
    run_after(fault_duration, [this, victim, end = planned.end] {
      end();
      victims_.erase(victim);
    });
  });
}

simulation::planned_fault simulation::make_fault(fault kind, std::size_t victim, random_source& rng) {
  nodes others;
  for (std::size_t index = 0; index < size(); ++index)
    if (index != victim) others.push_back(index);
  std::vector<std::pair<std::size_t, std::size_t>> paths;
  const auto restart_victim = [=, this] {
    if (!is_running(victim)) start(victim);
  };
  switch (kind) {
    case fault::kill:
      return {"killed", [=, this] { kill(victim); }, restart_victim};
    case fault::drain:
      return {"drained", [=, this] { drain(victim); }, restart_victim};
    case fault::freeze:
      return {"frozen", [=, this] { freeze(victim); },
              [=, this] {
                if (is_running(victim)) thaw(victim);
              }};
    case fault::slow:
      return {"slowed down", [=, this, amount = random_duration(20ms, rng)] { slow_down(victim, amount); },
              [=, this] { slow_down(victim, 0s); }};
    case fault::clock_skew:
      return {"wall clock skewed",
              [=, this, amount = random_duration(2min, rng) - 1min] { skew_clock(victim, amount); },
              [=, this] { skew_clock(victim, 0s); }};
    case fault::lossy_network:
      for (const auto sender : others) paths.emplace_back(sender, victim);
      return make_network_fault(victim, "inbound traffic degraded", paths,
                                {random_duration(300ms, rng), rng.below(31)});
    case fault::cut:
      rng.sample(others, 1);
      for (const auto sender : others) paths.emplace_back(sender, victim);
      return make_network_fault(victim, "cut off from " + join_names(others), paths, {.drop_percent = 100});
    case fault::store_lost_reply:
      return make_store_fault(victim, victim, "commit replies lost",
                              {.lost_reply_percent = 1 + rng.below(100)});
    case fault::store_delay:
      return make_store_fault(victim, victim, "store delayed", {.delay = random_duration(1500ms, rng)});
    case fault::store_cut:
      return make_store_fault(victim, victim, "cut off from the store", {.is_down = true});
    case fault::store_outage:
      return make_store_fault(victim, std::nullopt, "store down for all nodes", {.is_down = true});
    case fault::partition:
      break;
  }
  rng.sample(others, others.size() - random_index((size() + 1) / 2, rng));
  for (std::size_t near = 0; near < size(); ++near)
    if (std::find(others.begin(), others.end(), near) == others.end())
      for (const auto far : others) paths.insert(paths.end(), {{near, far}, {far, near}});
  return make_network_fault(victim, "partitioned from " + join_names(others), paths, {.drop_percent = 100});
}

simulation::planned_fault simulation::make_network_fault(
    std::size_t victim, std::string description,
    const std::vector<std::pair<std::size_t, std::size_t>>& paths, network_fault injected) {
  const auto apply = [this, victim, paths](const network_fault& value) {
    for (const auto& [from, to] : paths) set_fault_layer(from, to, 1 + victim, value);
  };
  return {std::move(description), [apply, injected] { apply(injected); }, [apply] { apply({}); }};
}

simulation::planned_fault simulation::make_store_fault(std::size_t victim, std::optional<std::size_t> target,
                                                       std::string description, store_fault injected) {
  return {std::move(description), [=, this] { set_store_fault(target, 1 + victim, injected); },
          [=, this] { set_store_fault(target, 1 + victim, {}); }};
}

std::string simulation::join_names(const nodes& indexes) const {
  std::string names;
  for (const auto index : indexes) names += (names.empty() ? "" : " and ") + name(index);
  return names.empty() ? "no other node" : names;
}

}  // namespace troupe::testing
