// Real nodes in the process of a test, and what can go wrong with them. For any test library, or none.
//
//   troupe::testing::cluster shop;
//   const auto cart = shop.host<cart_service>(3);
//   shop.partition({0}, {1, 2});
//   shop.kill(1);
//   CHECK(cart.get("ann").wait());
//
// Nodes have numbers, in the order in which they were added. The test calls by a node of its own, which is no
// member, and which no fault cuts off. A `simulation` is the same in virtual time. See
// framework/docs/testing.md.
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
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/base/random.hpp>
#include <troupe/net/network_fault.hpp>
#include <troupe/node/node.hpp>

namespace troupe::testing {

using net::network_fault;
class test_log;

/// An argument of a service that is another one on each node.
template <class Value>
struct per_node {
  Value (*get)(node&);
};
template <class Interface>
inline constexpr per_node<client<Interface>> client_of{[](node& on) { return on.client<Interface>(); }};
inline constexpr per_node<std::string> node_name{[](node& on) { return on.name(); }};

/// All members are for the thread that made it, and not for handlers. They throw std::logic_error for a node
/// that is not there, or not in a state for it.
class cluster {
 public:
  using nodes = std::vector<std::size_t>;

  /// `seed`: of `random`.
  explicit cluster(std::uint64_t seed = 1);
  cluster(const cluster&) = delete;
  /// Kills all nodes. Before, it writes the log to stderr where an exception is under way, or `has_failed`.
  virtual ~cluster();

  /// Of the nodes that are added from now on; their names, addresses, seeds and sinks are this cluster's
  /// affair.
  node_options options;
  /// Such as `::testing::Test::HasFailure` of GoogleTest.
  std::function<bool()> has_failed;

  // --- Nodes -------------------------------------------------------------------------------------------

  /// Starts GROUP-1, GROUP-2 and so on; 250 nodes at most. `setup` is what a program gives to troupe::run,
  /// and is called at each restart, too. Unless there is a fault, this waits until all know of them. Throws
  /// start_error, and what `setup` throws.
  nodes add(const std::string& group, std::size_t count, const std::function<void(node&)>& setup);

  /// Adds a node for each replica: of shop.Cart, cart-1 and so on. `arguments` as of node::host, with
  /// `client_of` and `node_name` for what a node has to give. Virtual actors are kept in `store`.
  template <class Service, class... Arguments>
  auto host(std::size_t replicas = 1, Arguments... arguments) {
    add(group_for(Service::descriptor().service), replicas, [store = store, arguments...](troupe::node& on) {
      if constexpr (std::is_base_of_v<virtual_actor, Service>)
        on.host_virtual<Service>(store, given(arguments, on)...);
      else
        on.host<Service>({}, given(arguments, on)...);
    });
    return client<typename Service::Interface>();
  }
  /// In memory, unless it is replaced. It outlives the nodes, and no fault touches it.
  std::shared_ptr<storage::store> store;

  /// The test's own stub.
  template <class Interface>
  troupe::client<Interface> client() {
    return caller().client<Interface>();
  }
  std::size_t size() const { return places_.size(); }
  const std::string& name(std::size_t which) const;
  bool is_running(std::size_t which) const;
  /// One that runs, and is not frozen. It ends with that life of the node, and its stubs fail from then on.
  node& operator[](std::size_t which);

  // --- Faults ------------------------------------------------------------------------------------------

  /// As by SIGKILL: its links close, what is under way gets no answer, and the others find out by themselves.
  void kill(std::size_t which);
  /// As by SIGTERM: see node::stop.
  void drain(std::size_t which);
  /// Under its name, at its address, with services that are made anew. One that runs is drained first. It
  /// waits as `add` does.
  void restart(std::size_t which);
  /// As by SIGSTOP. In real time, handlers on other threads than the event loop go on until they await.
  void freeze(std::size_t which);
  void thaw(std::size_t which);

  /// Of one way, in place of its fault before. It outlasts restarts.
  void impair(std::size_t from, std::size_t to, const network_fault& how) {
    set_fault_layer(from, to, 0, how);
  }
  void cut(std::size_t from, std::size_t to) { impair(from, to, {.drop_percent = 100}); }
  /// Cuts all ways between these and those.
  void partition(const nodes& these, const nodes& those);
  /// Ends all of these.
  void heal();

  // --- Time --------------------------------------------------------------------------------------------

  time_point now() const;
  void wait(duration time);
  /// Asks again and again, for at most `limit`. Gives the last answer.
  template <class Condition>
  [[nodiscard]] bool eventually(Condition is_so, duration limit = 10s) {
    return poll([&] { return static_cast<bool>(is_so()); }, limit);
  }
  /// Whether those that run, and are not frozen, hold each other for ready, and nobody else for alive.
  bool has_converged();

  /// Runs `user(0)` to `user(users - 1)` side by side, on this thread, until all have ended or one throws.
  void run(std::size_t users, const std::function<task<>(std::size_t)>& user);
  /// For those to await. Resolution 1 ms.
  task<> sleep(duration time);
  random_source random;

  /// The last 10,000 lines of the nodes whose names match, with what was done to them.
  std::string log(std::string_view whose = "*") const;
  friend std::ostream& operator<<(std::ostream& to, const cluster& of);

 protected:
  void log_event(std::size_t which, std::string what);
  void start(std::size_t which);
  /// Whether it runs, is set up, and is not frozen.
  bool is_up(std::size_t which) const;
  /// Of the faults that a way has in several layers, the worst holds. The test's own is 0.
  void set_fault_layer(std::size_t from, std::size_t to, std::size_t layer, const network_fault& how);
  /// Whether nodes are being asked, for a moment: none may end meanwhile.
  bool is_busy() const { return operations_ > 0; }
  void kill_all();

  // What a simulation does otherwise.

  virtual std::unique_ptr<node> make_node(const node_options& wanted);
  enum class halt_mode : std::uint8_t { running, paused, killed };
  virtual void halt(std::size_t which, halt_mode how);
  /// Calls `take` whenever there are turns, until it says that all is over.
  virtual void run_turns(runtime::run_queue& turns, const std::function<bool()>& take);

  std::string subnet;  // "127.1.2."

 private:
  struct place {
    std::string name, group;
    std::function<void(node&)> setup;
    endpoint address;
    node_options options;
    std::unique_ptr<node> running;
    bool is_set_up = false, is_frozen = false;
    std::promise<void> thawed;
    std::map<std::pair<std::size_t, std::size_t>, network_fault> faults;  // by whence, and layer
  };
  class operation;

  static std::string group_for(std::string_view service);
  static const auto& given(const auto& argument, node&) { return argument; }
  template <class Value>
  static Value given(const per_node<Value>& argument, node& on) {
    return argument.get(on);
  }

  std::size_t checked(std::size_t which) const;
  void require_running(std::size_t which) const;
  node& caller();
  node_options options_of(const std::string& node_called, node_options wanted) const;
  network_fault apply_faults(std::size_t from, std::size_t to);
  bool poll(const std::function<bool()>& is_so, duration limit);
  enum class absent : bool { ignored, noticed };
  bool all_agree(absent those);
  void await_welcome();

  std::shared_ptr<test_log> journal_;
  std::deque<place> places_;
  std::unique_ptr<node> caller_;
  std::thread::id thread_ = std::this_thread::get_id();
  int operations_ = 0;
  int exceptions_before_ = std::uncaught_exceptions();
};

}  // namespace troupe::testing
