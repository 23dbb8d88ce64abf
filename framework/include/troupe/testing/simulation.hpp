// Deterministic simulation testing, in the style of FoundationDB (Zhou et al., SIGMOD 2021, section 4). A
// `simulation` is a `cluster` whose real nodes and handlers run on one thread, in virtual time, on a
// simulated kernel. Waiting takes no real time, and a seed determines everything that happens.
//
// `simulate` runs a test with many seeds. When a seed fails, it shrinks the fault schedule by removing the
// faults that are not needed to reproduce the failure.
//
//   CHECK(troupe::testing::simulate(10'000, [](troupe::testing::simulation& shop) {
//     const auto cart = shop.host<cart_service>(3);
//     shop.start_faults();
//     shop.run(4, [&](std::size_t user) -> troupe::task<> { ... });
//     shop.stop_faults();
//     shop.check(cart.get("ann").result().wait(), "the cart service recovers");
//   }));
//
// See framework/docs/guides/testing.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/testing/cluster.hpp>

namespace troupe::testing {

class simulated_kernel;
class store_connection;
struct process;

/// The kinds of random fault. Each targets one node and ends automatically; after `kill` and `drain`, the
/// node is restarted. The store faults are injected only if a node keeps virtual actors in `store_of`.
enum class fault : std::uint8_t {
  kill,
  drain,
  freeze,
  partition,         // separates the node, and possibly some others, from the rest
  cut,               // drops all traffic from one other node to the target node
  lossy_network,     // adds up to 300 ms of latency and 30% loss to inbound traffic
  slow,              // delays each job on the node by up to 20 ms
  clock_skew,        // offsets the wall clock by up to a minute
  store_lost_reply,  // up to all of the node's saves commit, possibly late, but report an error
  store_delay,       // delays each of the node's store operations by up to 1.5 s
  store_cut,         // fails all of the node's store operations
  store_outage,      // fails the store operations of all nodes, even those not in `fault_options::nodes`
};

/// A fault of the connection between a node and the store (`store_of`). The default value means no fault.
struct store_fault {
  duration delay{0};  // how long each operation takes; must not be negative
  /// The share of saves, from 0 to 100, that report an error although the store executes them. Half of these
  /// are executed up to 2 s later.
  std::uint32_t lost_reply_percent = 0;
  bool is_down = false;  // all operations fail without being executed

  friend bool operator==(const store_fault&, const store_fault&) = default;
};

struct fault_options {
  std::vector<fault> kinds = {fault::kill,        fault::drain,      fault::freeze,
                              fault::partition,   fault::cut,        fault::lossy_network,
                              fault::slow,        fault::clock_skew, fault::store_lost_reply,
                              fault::store_delay, fault::store_cut,  fault::store_outage};
  /// The nodes that faults may target, or all nodes if empty. A node is the target of at most one fault at a
  /// time.
  cluster::nodes nodes;
  /// The mean time between faults. Must be at least 1 ms.
  duration mean_interval = 2s;
  /// The maximum duration of a fault. Durations are log-uniform between 1/32 of this value and this value.
  duration max_duration = 10s;
};

/// The inputs that fully determine a run.
struct run_plan {
  std::uint64_t seed = 1;
  /// Selects which of the faults generated from `seed` are injected, by their 1-based sequence numbers. If
  /// unset, all of them are injected.
  std::optional<std::set<std::size_t>> faults;
  bool is_traced = false;

  /// Formats the plan as "417" (a seed) or "417:2,5" (a seed and fault numbers).
  std::string to_string() const;
};

/// The outcome of one run.
struct run_record {
  /// The first failed check, violated invariant or exception. Unset if the run passed.
  std::optional<std::string> failure;
  /// Where the run failed: the source location of a check, an invariant's description, or a marker for
  /// exceptions. While minimizing the faults, `simulate` uses it to recognize the same failure.
  std::string failure_origin;
  // The fields below describe the run up to the failure, or the whole run if there was no failure.
  std::uint64_t steps = 0;
  duration elapsed{0};                        // in virtual time
  std::map<std::size_t, std::string> faults;  // descriptions by fault number
  std::string log;                            // set if the run failed or was traced
  std::string trace;                          // one line per network write, if traced
  bool used_real_thread = false;
};

/// A test cluster in virtual time, with random fault injection, checks and invariants.
class simulation final : public cluster {
 public:
  using test = std::function<void(simulation&)>;
  /// Runs `body` in a new simulation that follows `plan`. Most tests use `simulate` instead.
  static run_record run_once(const run_plan& plan, const test& body);

  /// Starts injecting random faults. Until `stop_faults`, the test must not itself stop, restart or freeze
  /// the target nodes. Throws `std::logic_error` if `config` is invalid or the cluster is empty.
  void start_faults(fault_options config = {});
  /// Stops injecting faults, and waits until the active ones have ended and membership has converged. The run
  /// fails if that takes more than 5 minutes.
  void stop_faults();
  /// Simulates a slow node by delaying each job of its event loop by `amount`, until the node restarts.
  void slow_down(std::size_t index, duration amount);
  /// Offsets a node's wall clock by `amount`, which may be negative. Monotonic clocks are not affected.
  void skew_clock(std::size_t index, duration amount);
  /// Sets the fault of a node's connection to the store, replacing the previous one. Pass `{}` to remove it.
  /// The fault persists across restarts. It has no effect if the test has assigned another object to
  /// `store_of`.
  void impair_store(std::size_t index, const store_fault& injected);
  /// Like `impair_store`, but for all nodes, including those added later. Faults of single nodes still apply.
  void impair_whole_store(const store_fault& injected);

  /// If `condition` is false, fails the run and throws. `description` states what should be true. Handlers
  /// may call this too.
  void check(const auto& condition, const std::string& description, const char* file = __builtin_FILE(),
             unsigned line = __builtin_LINE()) {
    if (!condition) fail(description, file + (":" + std::to_string(line)));
  }
  /// Registers a condition that is checked after every job that any node runs, until the test returns.
  /// `condition` may only read memory, and must not make calls or block.
  void invariant(std::string description, std::function<bool()> condition);

  /// Constructs an object that outlives the nodes. Use it for anything that services refer to, because the
  /// test's local variables are destroyed before the nodes are.
  template <class Value, class... Arguments>
  Value& make_fixture(Arguments&&... arguments) {
    const auto fixture = std::make_shared<Value>(std::forward<Arguments>(arguments)...);
    fixtures_.push_back(fixture);
    return *fixture;
  }

 private:
  struct planned_fault;

  simulation(simulated_kernel& kernel, const run_plan& plan);
  ~simulation() override;

  std::unique_ptr<node> make_node(const node_options& node_config) override;
  void halt(std::size_t index, halt_mode mode) override;
  void drive_queue(runtime::run_queue& queue, const std::function<bool()>& run_pending) override;

  process& process_of(std::size_t index) { return *processes_.at(name(index)); }
  void check_invariants();
  /// Records the outcome of the run. Only the first call has an effect.
  void record_outcome(std::optional<std::string> failure, std::string origin = {});
  [[noreturn]] void fail(const std::string& description, std::string location);

  /// Runs `action` after `delay`, or later if a cluster function such as `kill` is accessing the nodes at
  /// that time (`is_busy`). The action does not run if the test function has returned by then.
  void run_after(duration delay, std::function<void()> action);
  void schedule_next_fault(const std::shared_ptr<const fault_options>& config);
  planned_fault make_fault(fault kind, std::size_t victim, random_source& rng);
  /// `target` is the index of a node, or unset for all nodes.
  void set_store_fault(std::optional<std::size_t> target, std::size_t layer, const store_fault& injected);
  planned_fault make_store_fault(std::size_t victim, std::optional<std::size_t> target,
                                 std::string description, store_fault injected);
  std::string join_names(const nodes& indexes) const;
  planned_fault make_network_fault(std::size_t victim, std::string description,
                                   const std::vector<std::pair<std::size_t, std::size_t>>& paths,
                                   network_fault injected);

  simulated_kernel& kernel_;
  const run_plan& plan_;
  std::shared_ptr<store_connection> store_connection_;
  std::optional<run_record> outcome_;
  run_record record_;
  bool has_returned_ = false;
  std::map<std::string, process*> processes_;  // the latest process instance of each node
  std::vector<std::pair<std::string, std::function<bool()>>> invariants_;
  std::vector<std::shared_ptr<void>> fixtures_;

  std::shared_ptr<const fault_options> fault_config_;
  std::size_t fault_count_ = 0;
  std::set<std::size_t> victims_;  // indices of the nodes that an injected fault currently affects
};

/// The outcome of `simulate` or `replay`. It converts to true if all runs passed.
struct [[nodiscard]] simulation_result {
  std::uint64_t seeds_run = 0;
  duration simulated_time{0};  // total over all seeds
  /// The random seed and faults of the failed run, or of the last run if all passed, in the form that
  /// `replay` accepts.
  std::string plan;
  /// The outcome and log of the run that `plan` identifies.
  run_record run;

  explicit operator bool() const { return !run.failure; }
  /// Prints a summary. For a failure, it includes the time, the faults, the end of the log and how to
  /// reproduce the run.
  friend std::ostream& operator<<(std::ostream& out, const simulation_result& outcome);
};

/// Runs `test` once for each random seed from 1 to `seeds`, stopping at the first failure. To detect
/// nondeterminism, seed 1 and any failing seed are run twice, and the test fails if the two runs differ.
/// These environment variables override the arguments:
/// - TROUPE_SEEDS sets the number of seeds.
/// - TROUPE_REPLAY reproduces a single run instead; see `replay` for the syntax.
/// - TROUPE_TRACE names a file that receives the trace and log of that replay.
///
/// Throws `std::invalid_argument` if one of these variables is invalid or the number of seeds is 0.
simulation_result simulate(std::uint64_t seeds, const simulation::test& test);

/// Reproduces one run of `test`, with tracing. `plan` is a random seed ("417"), a seed with the numbers of
/// the faults to inject ("417:2,5"), or a seed with no faults ("417:"). Throws `std::invalid_argument` if
/// `plan` is malformed.
simulation_result replay(std::string_view plan, const simulation::test& test);

}  // namespace troupe::testing
