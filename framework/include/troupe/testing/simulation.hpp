// A cluster in virtual time, on one thread: the same nodes, with the same handlers, on a simulated kernel.
// Waiting costs nothing, and all that happens follows from a seed. After FoundationDB (Zhou et al., SIGMOD
// 2021, section 4). They are made by `simulate`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/testing/cluster.hpp>

namespace troupe::testing {

class simulated_kernel;
struct process;

/// Each is of one node, and ends by itself: after `kill` and `drain` it is started again.
enum class fault : std::uint8_t {
  kill,
  drain,
  freeze,
  partition,      // it and some others from the rest
  cut,            // it does not hear one other
  lossy_network,  // to it: up to 300 ms, and 30% lost
  slow,           // each turn takes up to 20 ms more
  clock_skew,     // its wall clock is up to a minute wrong
};

struct fault_options {
  std::vector<fault> kinds = {fault::kill, fault::drain,         fault::freeze, fault::partition,
                              fault::cut,  fault::lossy_network, fault::slow,   fault::clock_skew};
  /// Those that it may befall, each one at a time. Empty: all.
  cluster::nodes nodes;
  /// From one fault to the next, in the mean. At least 1 ms.
  duration mean_interval = 2s;
  /// From a thirty-second of this on; short ones are more frequent.
  duration max_duration = 10s;
};

/// All that a run follows from.
struct run_plan {
  std::uint64_t seed = 1;
  /// Which of the faults that are drawn take place, counted from 1. Nothing: all.
  std::optional<std::set<std::size_t>> faults;
  bool is_traced = false;

  /// "417", "417:2,5"
  std::string to_string() const;
};

struct run_record {
  /// The first thing that did not hold, or was thrown; nothing: it passed.
  std::optional<std::string> failure;
  /// Tells one problem from another: the place of a check, an invariant, or that something was thrown.
  std::string failure_origin;
  // Up to that, or to the end:
  std::uint64_t steps = 0;
  duration elapsed{0};                        // simulated
  std::map<std::size_t, std::string> faults;  // by number, a line each
  std::string log;                            // where there is a problem, or a trace
  std::string trace;                          // a line for all that was sent
  bool used_real_thread = false;
};

class simulation final : public cluster {
 public:
  using test = std::function<void(simulation&)>;
  static run_record run_once(const run_plan& plan, const test& what);

  /// From now on faults come at random. The test itself then leaves those nodes alone.
  void start_faults(fault_options how = {});
  /// No more come. Waits until the last one has ended, and the nodes have converged.
  void stop_faults();
  /// Each of its turns takes so much longer, until it restarts.
  void slow_down(std::size_t which, duration by);
  /// Its wall clock is so much ahead, or behind. Monotonic clocks all run alike.
  void skew_clock(std::size_t which, duration by);

  /// Unless it holds, the run fails with `what`, and this throws. Also in handlers.
  void check(const auto& holds, const std::string& what, const char* file = __builtin_FILE(),
             unsigned line = __builtin_LINE()) {
    if (!holds) fail(what, file + (":" + std::to_string(line)));
  }
  /// Asked after each turn of any node, until the test returns. It reads memory, and neither calls nor waits.
  void invariant(std::string what, std::function<bool()> holds);

  /// For what services refer to: the nodes outlive the test's own variables, and this outlives the nodes.
  template <class Value, class... Arguments>
  Value& make_fixture(Arguments&&... arguments) {
    const auto made = std::make_shared<Value>(std::forward<Arguments>(arguments)...);
    kept_.push_back(made);
    return *made;
  }

 private:
  struct drawn_fault;

  simulation(simulated_kernel& on, const run_plan& plan);
  ~simulation() override;

  std::unique_ptr<node> make_node(const node_options& wanted) override;
  void halt(std::size_t which, halt_mode how) override;
  void run_turns(runtime::run_queue& turns, const std::function<bool()>& take) override;

  process& process_of(std::size_t which) { return *processes_.at(name(which)); }
  void ask_invariants();
  /// The first one counts.
  void conclude(std::optional<std::string> problem, std::string origin = {});
  [[noreturn]] void fail(const std::string& what, std::string where);

  /// Or later, while the cluster is busy; never after the test has returned.
  void after(duration wait, std::function<void()> what);
  void plan_fault(const std::shared_ptr<const fault_options>& of);
  drawn_fault draw(fault kind, std::size_t victim, random_source& dice);
  std::string names_of(const nodes& some) const;
  drawn_fault on_ways(std::size_t victim, std::string what,
                      const std::vector<std::pair<std::size_t, std::size_t>>& ways, network_fault how);

  simulated_kernel& kernel_;
  const run_plan& plan_;
  std::optional<run_record> concluded_;
  run_record record_;
  bool has_returned_ = false;
  std::map<std::string, process*> processes_;  // the last life of each node
  std::vector<std::pair<std::string, std::function<bool()>>> invariants_;
  std::vector<std::shared_ptr<void>> kept_;

  std::shared_ptr<const fault_options> disturbance_;
  std::size_t faults_drawn_ = 0;
  std::set<std::size_t> victims_;  // of faults under way
};

}  // namespace troupe::testing
