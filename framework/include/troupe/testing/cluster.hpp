// An in-process test cluster: real nodes on loopback addresses, with fault injection. It works with any test
// framework.
//
//   troupe::testing::cluster shop;
//   const auto cart = shop.host<cart_service>(3);
//   shop.partition({0}, {1, 2});
//   shop.kill(1);
//   CHECK(cart.get("ann").wait().empty());
//
// Nodes are indexed from 0, in the order in which they were added. The test makes its calls through a
// separate client node, which is not a member and is never partitioned. `simulation` offers the same
// interface in virtual time. See framework/docs/guides/testing.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <future>
#include <iosfwd>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/options/network.hpp>
#include <troupe/random.hpp>

namespace troupe::storage {
class store;
}

namespace troupe::testing {

class cluster;
class test_log;

/// For internal use. Hosts `Service` on a node for `cluster::host`. testing/virtual_actors.hpp specializes
/// it.
template <class Service>
struct service_setup {
  static_assert(!std::is_base_of_v<virtual_actor, Service>,
                "to test a virtual actor, include <troupe/testing/virtual_actors.hpp>");
  explicit service_setup(cluster&) {}
  void operator()(node& host_node, const auto&... arguments) const {
    host_node.host<Service>({}, arguments...);
  }
};

/// For internal use. One operation of a node on a store, without the types of its request and response.
struct store_operation {
  /// Decides when, and whether, the node receives a response.
  using delivery = std::function<void(std::function<void()> respond)>;

  bool is_save = false;
  std::function<void(delivery)> execute;  // called at most once
  std::function<void(const char* message)> fail;
};

/// An argument that `cluster::host` computes separately for each node and passes to the service's
/// constructor.
template <class Value>
struct per_node {
  Value (*get)(node&);
};
/// Pass this to `cluster::host` to give each replica's constructor a stub for `Interface`. The stub makes its
/// calls from that replica's node.
template <class Interface>
inline constexpr per_node<client<Interface>> client_of{
    [](node& host_node) { return host_node.client<Interface>(); }};
/// Pass this to `cluster::host` to give each replica's constructor the name of its node.
inline constexpr per_node<std::string> node_name{[](node& host_node) { return host_node.name(); }};
/// Pass this to `cluster::host` to give each replica's constructor the metrics registry of its node.
inline constexpr per_node<metrics::registry> node_metrics{
    [](node& host_node) { return host_node.metrics(); }};

/// A cluster of nodes that run inside the test process. Use it only from the thread that created it, and
/// never from a handler. Its functions throw `std::logic_error` if a node index is out of range or the node
/// is in the wrong state, such as stopped or frozen.
class cluster {
 public:
  using nodes = std::vector<std::size_t>;

  /// `seed` initializes the random number generator `random`.
  explicit cluster(std::uint64_t seed = 1);
  cluster(const cluster&) = delete;
  /// Kills all nodes. If an exception is propagating or `has_failed` returns true, first writes the cluster's
  /// log to stderr.
  virtual ~cluster();

  /// The options for nodes that are added from now on. The cluster sets each node's name, listen and join
  /// addresses, and log sink itself.
  node_options options;
  /// An optional hook that reports whether the test has failed, such as GoogleTest's
  /// `::testing::Test::HasFailure`.
  std::function<bool()> has_failed;

  // --- Nodes -------------------------------------------------------------------------------------------

  /// Starts `count` nodes named GROUP-1, GROUP-2 and so on, and returns their indexes. A cluster has at most
  /// 250 nodes. `setup` hosts the services, as in `troupe::run`, and is called again on each restart. Unless
  /// a network fault is active, waits for up to 60 s until all nodes have discovered each other and all
  /// `on_start` hooks have returned. Add a service after the services that its `on_start` calls. Throws
  /// `start_error`, or the exception that `setup` throws.
  nodes add(const std::string& group, std::size_t count, const std::function<void(node&)>& setup);

  /// Adds one node per replica of `Service` and returns a stub for it. The nodes are named after the service,
  /// so those of shop.Cart are cart-1, cart-2 and so on. `arguments` go to the service's constructor; use
  /// `client_of` and `node_name` for values that depend on the node. For a virtual actor, include
  /// testing/virtual_actors.hpp.
  template <class Service, class... Arguments>
  auto host(std::size_t replicas = 1, Arguments... arguments) {
    add(default_group(Service::descriptor().service), replicas,
        [setup = service_setup<Service>(*this), arguments...](troupe::node& host_node) {
          setup(host_node, resolve_argument(arguments, host_node)...);
        });
    return client<typename Service::Interface>();
  }

  /// Returns a stub that calls through the test's client node.
  template <class Interface>
  troupe::client<Interface> client() {
    return client_node().client<Interface>();
  }
  /// Like `client`, for the virtual actor `key`.
  template <class Interface>
  actor_ref<Interface> actor(typename actor_ref<Interface>::Key key) {
    return {client<Interface>(), std::move(key)};
  }
  /// Returns the number of nodes that have been added, including stopped ones.
  std::size_t size() const { return slots_.size(); }
  const std::string& name(std::size_t index) const;
  bool is_running(std::size_t index) const;
  /// Returns a node, which must be running and not frozen. The reference becomes invalid when the node stops,
  /// and calls through its stubs then fail.
  node& operator[](std::size_t index);

  /// Applies traffic policies, as `troupe policy apply` does with a file that contains `text`, but without
  /// checking them against the running services. The node `index` receives them first, by default the first
  /// node that is running and not frozen. Unless a network fault is active, waits until all such nodes and
  /// the test's client use them. Throws `std::invalid_argument` if the text is invalid, and
  /// `std::runtime_error` if the node has not joined or the policies do not spread within 60 s.
  void apply_traffic_policy(std::string_view text, std::optional<std::size_t> index = std::nullopt);

  // --- Faults ------------------------------------------------------------------------------------------

  /// Stops a node abruptly, like SIGKILL. Its connections close, requests in flight get no response, and the
  /// other nodes have to detect the failure.
  void kill(std::size_t index);
  /// Shuts a node down gracefully, like SIGTERM; see `node::stop`.
  void drain(std::size_t index);
  /// Restarts a node with the same name and address and new service objects. A running node is drained first.
  /// Waits for discovery as `add` does.
  void restart(std::size_t index);
  /// Pauses a node until `thaw`, like SIGSTOP. Outside a simulation, handlers that do not run on the event
  /// loop continue until their next `co_await`.
  void freeze(std::size_t index);
  void thaw(std::size_t index);

  /// Adds latency or packet loss to the traffic from node `from` to node `to`, replacing the previous fault
  /// in that direction. The fault persists across restarts.
  void impair(std::size_t from, std::size_t to, const network_fault& injected) {
    set_fault_layer(from, to, 0, injected);
  }
  /// Drops all traffic from node `from` to node `to`.
  void cut(std::size_t from, std::size_t to) { impair(from, to, {.drop_percent = 100}); }
  /// Drops all traffic between the two sets of nodes, in both directions.
  void partition(const nodes& first_side, const nodes& second_side);
  /// Removes all faults set by `impair`, `cut` and `partition`.
  void heal();

  // --- Time --------------------------------------------------------------------------------------------

  time_point now() const;
  /// Blocks the test for `time` while the nodes keep running.
  void wait(duration time);
  /// Polls `condition` until it is true or `timeout` has elapsed. Returns its last value.
  template <class Condition>
  [[nodiscard]] bool eventually(Condition condition, duration timeout = 10s) {
    return poll([&] { return static_cast<bool>(condition()); }, timeout);
  }
  /// Returns true if membership has converged: every running, unfrozen node sees all such nodes as ready, and
  /// sees the stopped and frozen nodes as gone.
  bool has_converged();

  /// Runs the coroutines `user(0)` to `user(users - 1)` concurrently on this thread. Returns when all have
  /// finished, or rethrows the first exception. The coroutines may make calls and use `troupe::sleep`.
  void run(std::size_t users, const std::function<task<>(std::size_t)>& user);
  /// A seeded random number generator for the test's own use.
  random_source random;

  /// Returns the log lines and injected faults of the nodes whose names match the glob `name_pattern`. The
  /// cluster keeps the last 10,000 lines.
  std::string log(std::string_view name_pattern = "*") const;
  friend std::ostream& operator<<(std::ostream& out, const cluster& test_cluster);

 protected:
  void log_event(std::size_t index, std::string message);
  void start(std::size_t index);
  /// Returns true if the node is running, has finished its setup and is not frozen.
  bool is_up(std::size_t index) const;
  /// Sets a network fault from node `from` to node `to`. Overlapping faults use different `layer` numbers, so
  /// that each can be removed separately; `impair` uses 0. The highest delay and the highest loss among all
  /// layers apply.
  void set_fault_layer(std::size_t from, std::size_t to, std::size_t layer, const network_fault& injected);
  /// Returns true while a cluster function, such as `kill` or `restart`, is accessing the nodes. Random
  /// faults must not stop a node during that time.
  bool is_busy() const { return operations_ > 0; }
  void kill_all();

  // Hooks that `simulation` overrides.

  virtual std::unique_ptr<node> make_node(const node_options& node_config);
  enum class halt_mode : std::uint8_t { running, paused, killed };
  virtual void halt(std::size_t index, halt_mode mode);
  /// The event loop that drives the coroutines of `run`. `queue` has the coroutines that are ready to
  /// resume. Calls `run_pending` whenever that queue has work, until `run_pending` returns true.
  virtual void drive_queue(runtime::run_queue& queue, const std::function<bool()>& run_pending);

  std::string subnet;  // the prefix of node addresses, such as "127.1.2."
  /// Carries the operations on the store, and injects faults into them. Empty outside a simulation.
  std::function<void(store_operation)> store_link;

 private:
  struct node_slot {
    std::string name, group;
    std::function<void(node&)> setup;
    endpoint address;
    node_options options;
    std::unique_ptr<node> running;
    bool is_set_up = false, is_frozen = false;
    std::promise<void> thaw_signal;
    // The faults on traffic to this node, by the sender's index and the layer; see `set_fault_layer`.
    std::map<std::pair<std::size_t, std::size_t>, network_fault> faults;
  };
  class operation;
  friend class test_store;

  static std::string default_group(std::string_view service);
  static const auto& resolve_argument(const auto& argument, node&) { return argument; }
  template <class Value>
  static Value resolve_argument(const per_node<Value>& argument, node& host_node) {
    return argument.get(host_node);
  }

  std::size_t checked_index(std::size_t index) const;
  void require_running(std::size_t index) const;
  node& client_node();
  node_options make_options(const std::string& own_name, node_options node_config) const;
  network_fault apply_faults(std::size_t from, std::size_t to);
  bool poll(const std::function<bool()>& condition, duration timeout);
  enum class down_nodes : bool { ignored, detected };
  bool views_agree(down_nodes requirement);
  bool has_network_faults() const;
  void wait_for_discovery();

  std::shared_ptr<storage::store> store_;  // null until `store_of` is first called
  std::shared_ptr<test_log> log_;
  std::deque<node_slot> slots_;
  std::unique_ptr<node> client_node_;
  std::thread::id owner_thread_ = std::this_thread::get_id();
  int operations_ = 0;
  int exceptions_before_ = std::uncaught_exceptions();
};

}  // namespace troupe::testing
