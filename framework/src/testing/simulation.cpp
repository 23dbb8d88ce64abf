#include <algorithm>
#include <stdexcept>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/testing/simulation.hpp>

#include "testing/crash_handler.hpp"
#include "testing/simulated_kernel.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

constexpr auto denial = "it does not hold that ";

duration up_to(duration most, random_source& dice) { return from_seconds(to_seconds(most) * dice.uniform()); }
std::size_t one_below(std::size_t count, random_source& dice) {
  return dice.below(static_cast<std::uint32_t>(count));
}

}  // namespace

std::string run_plan::to_string() const {
  return faults ? fmt::format("{}:{}", seed, fmt::join(*faults, ",")) : std::to_string(seed);
}

run_record simulation::run_once(const run_plan& plan, const test& what) {
  const crash_handler at_a_crash("A simulation has crashed. Again: TROUPE_REPLAY=" + plan.to_string() + "\n");
  simulated_kernel kernel(plan.seed);
  simulation it(kernel, plan);
  try {
    what(it);
    it.conclude(std::nullopt);
  } catch (...) {
    it.conclude("the test " + threw(), "an exception");
  }
  it.concluded_->used_real_thread = kernel.has_met_thread();
  return *it.concluded_;
}

simulation::simulation(simulated_kernel& on, const run_plan& plan)
    : cluster(plan.seed), kernel_(on), plan_(plan) {
  subnet = "127.0.0.";
  if (plan.is_traced) kernel_.world().trace = &record_.trace;
  kernel_.world().after_turn = [this] { ask_invariants(); };
}

simulation::~simulation() {
  has_returned_ = true;
  for (const auto& [called, each] : processes_) each->is_killed = true;
  kill_all();
  kernel_.finish_turns();
  while (!kept_.empty()) kept_.pop_back();
}

// --- Its nodes -----------------------------------------------------------------------------------------

std::unique_ptr<node> simulation::make_node(const node_options& wanted) {
  const auto& http = wanted.gateway;
  if (!(http.listen + http.rpc_listen + http.metrics_listen + http.otlp_endpoint).empty())
    throw std::logic_error("a gateway has a thread and real sockets: test it in a testing::cluster");
  auto& born = kernel_.add_process(wanted.name);
  if (const auto* const before = std::exchange(processes_[wanted.name], &born)) born.skew = before->skew;
  kernel_.world().current = &born;
  KJ_DEFER(kernel_.world().current = nullptr);
  return cluster::make_node(wanted);
}

void simulation::halt(std::size_t which, halt_mode how) {
  auto& it = process_of(which);
  it.is_killed = how == halt_mode::killed;
  if (it.is_killed) it.slower = 0s;
  if (how == halt_mode::paused)
    it.is_frozen = true;
  else
    kernel_.world().thaw(it);
}

void simulation::slow_down(std::size_t which, duration by) {
  process_of(which).slower = std::max<duration>(by, 0s);
  log_event(which, "takes " + format_duration(by) + " more for each turn");
}

void simulation::skew_clock(std::size_t which, duration by) {
  process_of(which).skew = by;
  log_event(which, fmt::format("has a clock that is {:+.3f} s off", to_seconds(by)));
}

// As events, so that users go on while a node is drained.
void simulation::run_turns(runtime::run_queue& turns, const std::function<bool()>& take) {
  const auto is_over = std::make_shared<bool>();
  KJ_DEFER(*is_over = true);
  std::uint64_t taken = 0;
  turns.items().open([this, is_over, &take, &taken] {
    kernel_.soon([is_over, &take, &taken] {
      if (*is_over) return;
      ++taken;
      *is_over = take();
    });
  });
  while (!*is_over) kernel_.before_blocking([&, before = taken] { return taken > before; });
}

// --- Its verdict ---------------------------------------------------------------------------------------

void simulation::invariant(std::string what, std::function<bool()> holds) {
  invariants_.emplace_back(std::move(what), std::move(holds));
}

void simulation::ask_invariants() {
  for (const auto& [what, holds] : invariants_) {
    try {
      if (!concluded_ && !holds()) conclude(denial + what, "the invariant that " + what);
    } catch (...) {
      conclude("it " + threw(), "the invariant that " + what);
    }
  }
}

void simulation::fail(const std::string& what, std::string where) {
  conclude(denial + what, std::move(where));
  throw std::runtime_error(denial + what);
}

void simulation::conclude(std::optional<std::string> problem, std::string origin) {
  if (concluded_) return;
  auto& in = kernel_.world();
  in.trace = nullptr;
  if (problem || plan_.is_traced) record_.log = log();
  record_.failure = std::move(problem);
  record_.failure_origin = std::move(origin);
  record_.steps = in.steps();
  record_.elapsed = in.now() - sim_scheduler::beginning;
  concluded_ = std::exchange(record_, {});
}

// --- Faults at random ----------------------------------------------------------------------------------

struct simulation::drawn_fault {
  std::string what;
  std::function<void()> begin, end;
};

void simulation::start_faults(fault_options how) {
  if (how.kinds.empty() || size() == 0 || how.mean_interval < 1ms)
    throw std::logic_error("fault_options needs nodes, kinds of faults, and 1 ms at least between two");
  for (const auto each : how.nodes) (void)name(each);
  disturbance_ = std::make_shared<const fault_options>(std::move(how));
  plan_fault(disturbance_);
}

void simulation::stop_faults() {
  disturbance_ = nullptr;
  kernel_.before_blocking([this] { return victims_.empty() || concluded_; });
  check(eventually([this] { return has_converged(); }, 5min), "the nodes converge after the last fault");
}

void simulation::after(duration wait, std::function<void()> what) {
  kernel_.world().plan(kernel_.world().now() + wait, [this, what = std::move(what)] {
    try {
      if (!has_returned_) is_busy() ? after(1ms, what) : what();
    } catch (...) {  // whoever waits now has nothing to do with it
      conclude("a random fault, or the restart after it, " + threw(), "a fault");
    }
  });
}

// Each has dice of its own: it is the same one whichever of the others take place.
void simulation::plan_fault(const std::shared_ptr<const fault_options>& of) {
  const auto number = ++faults_drawn_;
  random_source dice(mix(plan_.seed) + number);
  const auto wait = up_to(2 * of->mean_interval, dice);
  after(wait, [this, of, number, dice]() mutable {
    if (of != disturbance_) return;
    plan_fault(of);
    const auto victim =
        of->nodes.empty() ? one_below(size(), dice) : of->nodes[one_below(of->nodes.size(), dice)];
    if (plan_.faults && !plan_.faults->contains(number)) return;
    if (!is_up(victim) || !victims_.insert(victim).second) return;
    const auto lasts = from_seconds(to_seconds(of->max_duration) * std::exp2(-5 * dice.uniform()));
    const auto drawn = draw(of->kinds[one_below(of->kinds.size(), dice)], victim, dice);
    record_.faults[number] = timed_line(now() - sim_scheduler::beginning, name(victim),
                                        drawn.what + ", for " + format_duration(lasts));
    drawn.begin();
    after(lasts, [this, victim, end = drawn.end] {
      end();
      victims_.erase(victim);
    });
  });
}

simulation::drawn_fault simulation::draw(fault kind, std::size_t victim, random_source& dice) {
  nodes others;
  for (std::size_t each = 0; each < size(); ++each)
    if (each != victim) others.push_back(each);
  std::vector<std::pair<std::size_t, std::size_t>> ways;
  const auto start_again = [=, this] {
    if (!is_running(victim)) start(victim);
  };
  switch (kind) {
    case fault::kill:
      return {"is killed", [=, this] { kill(victim); }, start_again};
    case fault::drain:
      return {"is drained", [=, this] { drain(victim); }, start_again};
    case fault::freeze:
      return {"is frozen", [=, this] { freeze(victim); },
              [=, this] {
                if (is_running(victim)) thaw(victim);
              }};
    case fault::slow:
      return {"is slow", [=, this, by = up_to(20ms, dice)] { slow_down(victim, by); },
              [=, this] { slow_down(victim, 0s); }};
    case fault::clock_skew:
      return {"has a wrong clock", [=, this, by = up_to(2min, dice) - 1min] { skew_clock(victim, by); },
              [=, this] { skew_clock(victim, 0s); }};
    case fault::lossy_network:
      for (const auto each : others) ways.emplace_back(each, victim);
      return on_ways(victim, "hears badly", ways, {up_to(300ms, dice), dice.below(31)});
    case fault::cut:
      dice.sample(others, 1);
      for (const auto each : others) ways.emplace_back(each, victim);
      return on_ways(victim, "does not hear " + names_of(others), ways, {.drop_percent = 100});
    case fault::partition:
      break;
  }
  dice.sample(others, others.size() - one_below((size() + 1) / 2, dice));
  for (std::size_t near = 0; near < size(); ++near)
    if (std::find(others.begin(), others.end(), near) == others.end())
      for (const auto far : others) ways.insert(ways.end(), {{near, far}, {far, near}});
  return on_ways(victim, "and the rest are parted from " + names_of(others), ways, {.drop_percent = 100});
}

simulation::drawn_fault simulation::on_ways(std::size_t victim, std::string what,
                                            const std::vector<std::pair<std::size_t, std::size_t>>& ways,
                                            network_fault how) {
  const auto set = [this, victim, ways](const network_fault& to_be) {
    for (const auto& [from, to] : ways) set_fault_layer(from, to, 1 + victim, to_be);
  };
  return {std::move(what), [set, how] { set(how); }, [set] { set({}); }};
}

std::string simulation::names_of(const nodes& some) const {
  std::string all;
  for (const auto each : some) all += (all.empty() ? "" : " and ") + name(each);
  return all.empty() ? "nobody" : all;
}

}  // namespace troupe::testing
