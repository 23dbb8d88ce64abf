#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include <troupe/node/node.hpp>

#include "node/ask_actor.hpp"
#include "node/node_impl.hpp"
#include "os/thread.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr duration join_within = std::chrono::seconds(5);
/// Whether waiting for an actor here would keep one from having its turn.
bool in_actor(const node_impl& of) {
  return of.port->on_event_loop() || runtime::run_queue::current() != nullptr;
}

/// Why the node cannot be asked now, if so.
std::optional<error> obstacle(const node_impl& of) {
  if (!of.port->is_in_this_process())
    return error{code::failed_precondition,
                 "this node belongs to the parent process; create a node after fork()"};
  if (of.stopped()) return error{code::unavailable, "this node has stopped"};
  if (in_actor(of))
    return error{code::failed_precondition,
                 "asking the node waits for its actors, which would block this one: ask from another thread"};
  return std::nullopt;
}

constexpr auto join_poll = std::chrono::milliseconds(1);

}  // namespace

node::node(node_options options) {
  try {
    impl_ = std::make_unique<node_impl>(std::move(options));
  } catch (const os::thread_error& failure) {
    throw start_error({code::resource_exhausted, failure.what()});
  }
}

node::node(node&&) noexcept = default;

node::~node() {
  // A forked child has none of the node's threads, and shares its sockets and files with the parent.
  if (impl_ && !impl_->port->is_in_this_process()) std::ignore = impl_.release();
}

node node::join(const std::string& seed, node_options options) {
  options.join.push_back(seed);
  node joined(std::move(options));
  const auto limit = runtime::now() + join_within;
  for (;;) {
    const auto seen = ask_actor<membership::gossip_actor::report>(
        [&](auto take) { joined.impl_->gossip().inspect(std::move(take)); });
    if (seen.joined) {
      joined.impl_->options.cluster = seen.cluster;
      break;
    }
    if (seen.problem) throw start_error(*seen.problem);
    if (runtime::now() > limit)
      throw start_error({code::unavailable, "nobody has answered at " + seed + " for " +
                                                format_duration(join_within) +
                                                ": check the address, and that the node runs"});
    runtime::sleep_for(join_poll);
  }
  joined.mark_ready();
  return joined;
}

node connect(const std::string& address, node_options options) {
  options.role = membership::role::observer;
  return node::join(address, std::move(options));
}

void node::host_made(const interface_descriptor& interface, const service_config& how,
                     std::function<std::unique_ptr<service>()> make) {
  if (const auto problem = obstacle(*impl_)) throw start_error(*problem);
  if (const auto hosted = impl_->host(interface, how, std::move(make)); !hosted)
    throw start_error(hosted.error());
}

void node::host_actors(const interface_descriptor& interface, const service_config& how,
                       std::shared_ptr<storage::store> store, actor_class actors) {
  if (const auto problem = obstacle(*impl_)) throw start_error(*problem);
  if (const auto hosted = impl_->actors.host(*impl_, interface, how, std::move(store), std::move(actors));
      !hosted)
    throw start_error(hosted.error());
}

std::shared_ptr<router::channel> node::port() const { return impl_->port; }

void node::mark_ready() {
  if (!impl_->stopped()) impl_->ready();
}

std::vector<membership::member> node::members() const {
  if (const auto problem = obstacle(*impl_)) {
    if (problem->code == code::unavailable) return {};
    throw start_error(*problem);
  }
  return ask_actor<membership::gossip_actor::report>(
             [this](auto take) { impl_->gossip().inspect(std::move(take)); })
      .members;
}

bool node::joined() const {
  if (const auto problem = obstacle(*impl_)) {
    if (problem->code == code::unavailable) return false;
    throw start_error(*problem);
  }
  return ask_actor<membership::gossip_actor::report>(
             [this](auto take) { impl_->gossip().inspect(std::move(take)); })
      .joined;
}

result<void> node::set_policy(std::string_view service, balancing::policy_kind kind,
                              std::vector<router::weight_setting> weights) {
  if (const auto problem = obstacle(*impl_)) return *problem;
  return ask_actor<result<void>>([&](auto take) {
    impl_->router().set_options(std::string(service), {kind, std::move(weights)},
                                router::router_actor::unknown::taken, std::move(take));
  });
}

result<void> node::set_policy(std::string_view service, std::unique_ptr<balancing::policy> own) {
  if (const auto problem = obstacle(*impl_)) return *problem;
  if (!own) return error{code::invalid_argument, "there is no policy in that pointer"};
  return ask_actor<result<void>>(
      [&](auto take) { impl_->router().use_policy(std::string(service), std::move(own), std::move(take)); });
}

result<balancing::explanation> node::explain(std::string_view service) const {
  if (const auto problem = obstacle(*impl_)) return *problem;
  auto seen = ask_actor<result<router::router_actor::service_view>>([&](auto take) {
    impl_->router().explain(std::string(service), std::nullopt, std::nullopt, "", std::move(take));
  });
  if (!seen) return seen.error();
  return std::move(seen->replicas);
}

result<router::recent_call> node::explain_call(std::string_view name) const {
  if (const auto problem = obstacle(*impl_)) return *problem;
  return ask_actor<result<router::recent_call>>(
      [&](auto take) { impl_->router().find_call(std::string(name), std::move(take)); });
}

const std::string& node::name() const { return impl_->shared->name; }

const std::string& node::cluster() const { return impl_->options.cluster; }

const endpoint& node::address() const { return impl_->shared->address; }

const endpoint* node::gateway_address() const { return impl_->gateway_address(gateway::route_set::calls); }

const endpoint* node::rpc_address() const { return impl_->gateway_address(gateway::route_set::rpc); }

const endpoint* node::metrics_address() const {
  return impl_->gateway_address(gateway::route_set::monitoring);
}

identity node::self() const { return impl_->shared->self; }

bool node::is_encrypted() const { return impl_->shared->is_private; }

const std::vector<std::string>& node::arguments() const {
  impl_->arguments_read = true;
  return impl_->arguments;
}

std::size_t node::stop() {
  if (in_actor(*impl_))
    throw application_error(
        code::failed_precondition,
        "stop() waits for the node's actors, and this is one: call it from another thread");
  return impl_->stop();
}

void node::on_shutdown_request(const std::function<void(const std::string& why)>& what) {
  std::string why;
  {
    const std::lock_guard lock(impl_->mutex);
    impl_->stop_asked = what;
    why = impl_->stop_reason;
  }
  if (!why.empty()) what(why);
}

}  // namespace troupe
