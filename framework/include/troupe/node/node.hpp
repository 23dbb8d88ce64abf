// A node: one process's part of a cluster, or one of several in a process. The facade of the framework.
//
//   int main(int argc, char** argv) {
//     return troupe::run(argc, argv, [](troupe::node& node) { node.host<cart_service>(); });
//   }
//
//   auto node = troupe::connect("127.0.0.1:7000");
//   auto reply = node.client<shop::Cart>().get("ann").wait();
#pragma once

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/balancing/policy.hpp>
#include <troupe/client.hpp>
#include <troupe/config/options.hpp>
#include <troupe/membership/swim/member.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/router/core/recent_calls.hpp>
#include <troupe/router/core/service_options.hpp>
#include <troupe/server/service_config.hpp>
#include <troupe/service.hpp>
#include <troupe/virtual_actor.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

namespace troupe {

class node_impl;

/// Why a node or a service could not be started: a sentence that says what to do.
class start_error : public std::runtime_error {
 public:
  explicit start_error(const error& problem) : std::runtime_error(problem.message), code_(problem.code) {}
  troupe::code code() const { return code_; }

 private:
  troupe::code code_;
};

/// For node::host_virtual: "bank.db", "postgresql://db/bank", "memory"; see storage::open. Throws
/// start_error. A database needs its component: link troupe::sqlite or troupe::postgres.
inline std::shared_ptr<storage::store> open_store(std::string_view place) {
  auto opened = storage::open(place);
  if (!opened) throw start_error(opened.error());
  return *opened;
}

/// The members that ask the node something (`host`, `members`, `joined`, `explain...`, `set_policy`)
/// wait for its actors: they are refused with FAILED_PRECONDITION, or a start_error, in an
/// actor's turn and on the event loop. No member may be called while `stop` runs; stubs may.
///
/// In a child created by fork() the parent's node is inert: `stop` and the destructor do nothing, and the
/// members above and `wait()` fail with FAILED_PRECONDITION.
class node {
 public:
  /// Starts the node: it listens, and looks for its seeds in the background. Throws start_error.
  explicit node(node_options options = {});
  node(node&&) noexcept;
  /// Stops, if `stop` was not called: see there.
  ~node();

  /// Starts a node that joins through `seed`, HOST:PORT of any member, and waits until it has. Throws
  /// start_error: at once with what was said where the seed refuses it or nobody is there; after 5 s where
  /// nothing is said.
  static node join(const std::string& seed, node_options options = {});

  /// Serves `Service`, which derives from a generated base, from now on. It is constructed from `arguments`
  /// (by copy) in its actor's own context, now and after each time its actor dies. Throws start_error where a
  /// service of that name is hosted here already, or where its construction throws.
  template <class Service, class... Arguments>
  void host(const service_config& how, Arguments... arguments) {
    static_assert(!std::is_base_of_v<virtual_actor, Service>, "virtual actors are hosted by host_virtual");
    host_made(descriptor_of<Service>(), how, [packed = std::make_tuple(std::move(arguments)...)] {
      return std::apply(
          [](const auto&... each) -> std::unique_ptr<service> { return std::make_unique<Service>(each...); },
          packed);
    });
  }
  template <class Service>
  void host() {
    host<Service>(service_config{});
  }

  /// Serves an interface that says $Troupe.virtualActor, once this node is ready. For each key that it owns
  /// an `Actor` is made at the first call: of the actor_key; of a troupe::state, where the class says
  /// `using State = bank::AccountState;`; and of `arguments`. All replicas need the same store, which many
  /// services may share, and no other cluster. Throws start_error as `host` does.
  template <class Actor, class... Arguments>
  void host_virtual(const service_config& how, const std::shared_ptr<storage::store>& store,
                    Arguments... arguments) {
    host_actors(Actor::descriptor(), how, store, actor_class::of<Actor>(std::move(arguments)...));
  }
  template <class Actor, class... Arguments>
  void host_virtual(const std::shared_ptr<storage::store>& store, Arguments... arguments) {
    host_virtual<Actor>(service_config{}, store, std::move(arguments)...);
  }

  /// A stub for the interface. Cheap to copy; works until the node stops, and fails calls afterwards.
  template <class Interface>
  troupe::client<Interface> client() const {
    return troupe::client<Interface>(port());
  }
  /// The same, for replicas that are hosted under another name than the IDL's: see service_config::name.
  template <class Interface>
  troupe::client<Interface> client(std::string service) const {
    return troupe::client<Interface>(port(), std::move(service));
  }
  /// Calls without generated code.
  reflection::dynamic_client dynamic_client() const { return reflection::dynamic_client(port()); }

  /// Tells the cluster that everything is hosted: `troupe up` waits for it. `run` does it.
  void mark_ready();

  /// Everyone this node knows, itself included, as of now.
  std::vector<membership::member> members() const;
  /// True once a seed has answered, or when there are none.
  bool joined() const;

  // How this node chooses among a service's replicas from now on, whatever options and IDL say.

  /// `weights` of the score's terms; those left out stay as they are. Errors: invalid_argument.
  result<void> set_policy(std::string_view service, balancing::policy_kind kind,
                          std::vector<router::weight_setting> weights = {});
  /// By a policy of your own. It is used, and ends, on the event loop's thread, where nothing may block.
  result<void> set_policy(std::string_view service, std::unique_ptr<balancing::policy> own);
  template <class Interface>
  result<void> set_policy(std::unique_ptr<balancing::policy> own) {
    return set_policy(troupe::client<Interface>::descriptor().service, std::move(own));
  }

  /// How this node's router sees the replicas of a service: each one's terms, score, share and state.
  result<balancing::explanation> explain(std::string_view service) const;
  /// A recent call that this node made: who got each attempt, why, and what came of it. `name` as errors
  /// (call_error::call_id) and handlers (context::call_id) have it. Errors: not_found where it was not kept;
  /// invalid_argument.
  result<router::recent_call> explain_call(std::string_view name) const;

  const std::string& name() const;
  const std::string& cluster() const;
  const endpoint& address() const;
  /// Where it answers HTTP (node_options::gateway); null: nowhere.
  const endpoint* gateway_address() const;
  /// Where it answers Cap'n Proto RPC; the same.
  const endpoint* rpc_address() const;
  /// Where it answers monitors alone (the option metrics_listen); null: nowhere.
  const endpoint* metrics_address() const;
  identity self() const;
  /// Whether others have to show a key of the cluster, or a certificate, before they get anything.
  bool is_encrypted() const;
  /// What the command line held that was no option.
  const std::vector<std::string>& arguments() const;

  /// Hands its virtual actors over, takes no new requests, waits for those under way (all up to
  /// options::drain_timeout), leaves the cluster, ends every service and every thread. Once: who calls it
  /// besides waits for that end, and gets 0. In an actor's turn, which it would wait for, it throws
  /// application_error. Gives the number of requests that were still under way at the limit.
  /// It also waits for handlers and `on_thread` jobs that are running, so it does not return while one is
  /// stuck; `run` ends the process in that case.
  std::size_t stop();
  /// `what` must not block (to stop the node, have another thread call `stop`). It is told, from some thread
  /// of the node's, when the node should end: the cluster does not take it as a member, another process has
  /// its name, or somebody asked it to by its admin service.
  void on_shutdown_request(const std::function<void(const std::string& why)>& what);

 private:
  friend class program_run;
  friend class node_test_peer;

  void host_made(const interface_descriptor& interface, const service_config& how,
                 std::function<std::unique_ptr<service>()> make);
  void host_actors(const interface_descriptor& interface, const service_config& how,
                   std::shared_ptr<storage::store> store, actor_class actors);
  std::shared_ptr<router::channel> port() const;

  std::unique_ptr<node_impl> impl_;
};

/// A client that does not join: it sees who is there and calls them, and hosts nothing. `address` is
/// HOST:PORT of any member; the cluster's name need not be said. Waits and throws as node::join.
node connect(const std::string& address, node_options options = {});

/// What a program's main is: reads the command line (--help lists the options), starts a node, lets `setup`
/// host services, serves until SIGTERM or SIGINT, drains, and returns the exit code: 0 after a clean end, 1
/// where starting failed or the cluster does not take the node (with one line on stderr), 2 for a command
/// line that makes no sense. A signal before the node is ready ends the process at once, as does a second
/// one. If shutdown has not finished within `drain_timeout` (2 s at least), the process exits with status 1.
/// The last second of that time is reserved for leaving the cluster.
///
/// `own` are the program's options: they have their values when `setup` is called. A program that declares
/// none may read node::arguments; options that it does not look at are an error, too.
int run(int argc, char** argv, const std::function<void(node&)>& setup);
int run(int argc, char** argv, const node_options& defaults, const std::function<void(node&)>& setup);
int run(int argc, char** argv, program_options& own, const std::function<void(node&)>& setup);
int run(int argc, char** argv, program_options& own, const node_options& defaults,
        const std::function<void(node&)>& setup);

}  // namespace troupe
