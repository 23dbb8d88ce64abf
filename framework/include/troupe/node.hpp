// The entry point of the framework. A `node` is one participant in a cluster: it hosts services and creates
// clients. A process usually runs one node, but may run several.
//
// A server:
//
//   int main(int argc, char** argv) {
//     return troupe::run(argc, argv, [](troupe::node& node) { node.host<cart_service>(); });
//   }
//
// A client:
//
//   auto node = troupe::connect("127.0.0.1:7000");
//   auto items = node.client<shop::Cart>().get("ann").wait();
#pragma once

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/client.hpp>
#include <troupe/member.hpp>
#include <troupe/metrics.hpp>
#include <troupe/options/node_options.hpp>
#include <troupe/options/service_config.hpp>
#include <troupe/service.hpp>

namespace caf {
class actor_system;
}

namespace troupe {

class node_impl;
class virtual_actor;

/// Thrown if a node or a service cannot be started. `what()` describes what failed and what to do.
class start_error : public std::runtime_error {
 public:
  explicit start_error(const error& failure) : std::runtime_error(failure.message), code_(failure.code) {}
  troupe::code code() const { return code_; }

 private:
  troupe::code code_;
};

/// A running node, which owns its threads, sockets and hosted services.
///
/// `host`, `members`, `joined`, `set_policy` and `explain` block. If called
/// from a handler or on the event loop, they fail with FAILED_PRECONDITION, which is returned as an error or
/// thrown as a `start_error`. Do not call any member function while `stop` is running; stubs remain safe to
/// use.
///
/// In a child created by fork(), the parent's node is unusable: `stop` and the destructor do nothing, and the
/// functions listed above and `call::wait` fail with FAILED_PRECONDITION.
class node {
 public:
  /// Starts the node. It begins listening immediately, and joins the cluster through the addresses in
  /// `options.join` in the background. Throws `start_error` on failure.
  explicit node(node_options options = {});
  node(node&&) noexcept;
  /// Calls `stop`, unless the node has already stopped.
  ~node();

  /// Starts a node and blocks until it has joined the cluster through `seed`, the HOST:PORT of any member.
  /// Throws `start_error` immediately if the seed rejects the node or nothing listens at that address, and
  /// after 5 s if there is no response.
  static node join(const std::string& seed, node_options options = {});

  /// Starts serving `Service`, which must derive from a generated service base class. The service is
  /// constructed on its own actor from copies of `arguments`, now and after each restart. Throws
  /// `start_error` if this node already hosts a service with that name, or if the constructor throws. Does
  /// not wait for `service::on_start`.
  template <class Service, class... Arguments>
  void host(const service_config& config, Arguments... arguments) {
    static_assert(!std::is_base_of_v<virtual_actor, Service>,
                  "host a virtual actor with troupe::host_virtual() from <troupe/virtual_actors.hpp>");
    auto factory = [packed = std::make_tuple(std::move(arguments)...)] {
      return std::apply(
          [](const auto&... argument) -> std::unique_ptr<service> {
            return std::make_unique<Service>(argument...);
          },
          packed);
    };
    host_service(descriptor_of<Service>(), config, std::move(factory),
                 detail::overridden_hooks::of<Service>());
  }
  template <class Service>
  void host() {
    host<Service>(service_config{});
  }

  /// Returns a stub for `Interface`. Stubs are cheap to copy. After the node has stopped, their calls fail
  /// with UNAVAILABLE.
  template <class Interface>
  troupe::client<Interface> client() const {
    return troupe::client<Interface>(channel());
  }
  /// Returns a stub for a service that is hosted under a name other than the one in the IDL; see
  /// `service_config::name`.
  template <class Interface>
  troupe::client<Interface> client(std::string service) const {
    return troupe::client<Interface>(channel(), std::move(service));
  }
  /// Returns a stub for the virtual actor `key`.
  template <class Interface>
  actor_ref<Interface> actor(typename actor_ref<Interface>::Key key) const {
    return {client<Interface>(), std::move(key)};
  }

  /// Returns the node's CAF actor system, in which you can spawn your own actors; see troupe/caf.hpp. They
  /// share the worker pool with the services. Throws `start_error` in a simulation, or if it is first called
  /// after `stop`.
  ///
  /// `stop` sends an exit message to each event-based actor, and kills those that are alive 500 ms later.
  /// The reference is valid until the node is destroyed. After that, nothing may be sent to its actors. If
  /// detached, blocking or scoped actors outlive the node, the system is never freed and a warning is logged.
  caf::actor_system& system();

  /// Announces to the cluster that this node has hosted all of its services. `/ready` and `troupe up` wait
  /// for this, and for the services' `on_start` hooks. `run` and `join` call it automatically.
  void mark_ready();

  /// Returns a snapshot of all members known to this node, including itself. Empty after the node has
  /// stopped.
  std::vector<member_info> members() const;
  /// Returns true once one of the seed nodes in `node_options::join` has responded, or if that list is empty.
  bool joined() const;

  // `set_policy` changes the load-balancing policy that this node uses to call a service, overriding the
  // options and the IDL. See framework/docs/guides/load-balancing.md.

  /// Selects a built-in policy. A replica's score is a weighted combination of terms, and `weights` changes
  /// the weights of the terms that it lists. Returns `invalid_argument` if a setting is invalid.
  result<void> set_policy(std::string_view service, balancing::policy_kind kind,
                          const std::vector<weight_setting>& weights = {});
  /// Installs a custom policy. Before it returns, this function calls `make_policy` once for each event loop.
  /// Each policy runs on its loop, so it must not block. Returns `invalid_argument` if `make_policy` is null
  /// or returns null.
  result<void> set_policy(std::string_view service, const balancing::policy_factory& make_policy);
  template <class Interface>
  result<void> set_policy(const balancing::policy_factory& make_policy) {
    return set_policy(troupe::client<Interface>::descriptor().service, make_policy);
  }

  /// Explains how this node balances calls to `service`. The result lists each replica's state, share of the
  /// traffic, and load-balancing score with its components.
  result<balancing::explanation> explain(std::string_view service) const;

  /// Returns the registry for the application's own metrics, which this node serves at /metrics. It can be
  /// passed to a service's constructor.
  metrics::registry metrics() const;

  const std::string& name() const;
  const std::string& cluster() const;
  const endpoint& address() const;
  /// Returns the address of the HTTP gateway, or null if it is disabled.
  const endpoint* gateway_address() const;
  /// Returns the address of the metrics and health listener (option `metrics_listen`), or null if it is
  /// disabled.
  const endpoint* metrics_address() const;
  /// Returns this node's id and its epoch, which changes with each restart.
  identity self() const;
  /// Returns true if peers must present the cluster key or a certificate before this node serves them.
  bool is_encrypted() const;
  /// Returns the command-line arguments that were not node options.
  const std::vector<std::string>& arguments() const;

  /// Shuts the node down gracefully. The node hands its virtual actors off to other nodes, stops admitting
  /// requests, waits for those in flight, cancels background work and runs the `on_stop` hooks, for at most
  /// `node_options::drain_timeout` in total. It then leaves the cluster and stops all services and threads.
  /// Returns the number of requests still in flight when the drain ended.
  ///
  /// Calling `stop` again waits for the shutdown to finish and returns 0. Calling it from a handler, on the
  /// event loop or on the worker pool would deadlock, so that throws `framework_error`. `stop` never returns
  /// while a handler or an `on_thread` job is stuck on its thread; `troupe::run` exits the process in that
  /// case.
  std::size_t stop();
  /// Sets the callback that is invoked when the node should shut down: the cluster has rejected it, another
  /// process has taken its name, or the admin service has received a request to stop it. The callback runs on
  /// one of the node's threads, or immediately if shutdown was already requested. It must not block, so have
  /// another thread call `stop`.
  void on_shutdown_request(const std::function<void(const std::string& reason)>& callback);

 private:
  friend class node_access;

  void host_service(const interface_descriptor& interface, const service_config& config,
                    std::function<std::unique_ptr<service>()> factory, detail::overridden_hooks hooks = {});
  detail::channel_ptr channel() const;

  std::unique_ptr<node_impl> impl_;
};

/// Starts a client-only node, which discovers and calls services but does not become a member and hosts
/// nothing. `address` is the HOST:PORT of any member, and the cluster name may be left empty. Blocks and
/// throws as `node::join` does.
node connect(const std::string& address, node_options options = {});

/// Overwrites the tracing options for which a standard OpenTelemetry environment variable, such as
/// OTEL_EXPORTER_OTLP_ENDPOINT, is set. Returns a warning for each variable that is invalid or unsupported.
/// Changes nothing unless the program links `troupe::monitoring`. `run` applies this to its `defaults`, so
/// call it only if you construct a `node` yourself. See framework/docs/guides/observability.md.
std::vector<std::string> apply_otel_environment(node_options& options);

/// Implements `main` for a server. Parses the command line (--help lists the options), starts a node, calls
/// `setup` to host services, serves until SIGTERM or SIGINT, and shuts down gracefully. Returns the exit
/// code:
/// - 0 after a clean shutdown.
/// - 1 if startup failed or the cluster rejected the node. The reason is printed to stderr.
/// - 2 if the command line is invalid.
///
/// A second signal, or a signal before `setup` has returned, terminates the process immediately. If shutdown
/// takes longer than `drain_timeout` (at least 2 s), the process exits with status 1. The last second of that
/// time is reserved for leaving the cluster.
///
/// `program` declares the application's own options, which are set before `setup` is called. A program that
/// declares none may read `node::arguments` instead; if it does not, unrecognized options are an error.
int run(int argc, char** argv, const std::function<void(node&)>& setup);
int run(int argc, char** argv, const node_options& defaults, const std::function<void(node&)>& setup);
int run(int argc, char** argv, program_options& program, const std::function<void(node&)>& setup);
int run(int argc, char** argv, program_options& program, const node_options& defaults,
        const std::function<void(node&)>& setup);

}  // namespace troupe
