#include <optional>
#include <tuple>
#include <utility>

#include <troupe/node.hpp>

#include "base/os/thread.hpp"
#include "node/node_access.hpp"
#include "node/node_impl.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr duration join_timeout = 5s, join_poll_interval = 1ms;

/// Returns false if the node has stopped. Throws `start_error` if this thread must not wait for the node.
bool can_inspect(const node_impl& target) {
  const auto problem = target.blocking_call_error();
  if (problem && problem->code != code::unavailable) throw start_error(*problem);
  return !problem;
}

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
  const auto deadline = runtime::now() + join_timeout;
  for (;;) {
    const auto report = joined.impl_->inspect_membership();
    if (report.joined) {
      joined.impl_->options.cluster = report.cluster;
      break;
    }
    if (report.join_error) throw start_error(*report.join_error);
    if (runtime::now() > deadline)
      throw start_error({code::unavailable, "no response from seed " + seed + " within " +
                                                format_duration(join_timeout) +
                                                "; check the address and that the node is running"});
    runtime::sleep_for(join_poll_interval);
  }
  joined.mark_ready();
  return joined;
}

node connect(const std::string& address, node_options options) {
  options.role = node_role::observer;
  auto observer = node::join(address, std::move(options));
  node_access(observer).impl().warn_about_unknown_services();
  return observer;
}

void node::host_service(const interface_descriptor& interface, const service_config& config,
                        std::function<std::unique_ptr<service>()> factory, detail::overridden_hooks hooks) {
  if (const auto problem = impl_->hosting_error()) throw start_error(*problem);
  const auto make_instance = [factory = std::move(factory)](std::size_t) { return factory(); };
  if (const auto hosted = impl_->host(interface, config, make_instance, hooks); !hosted)
    throw start_error(hosted.error());
}

std::shared_ptr<router::channel> node::channel() const { return impl_->port; }

caf::actor_system& node::system() { return impl_->share_system(); }

metrics::registry node::metrics() const { return impl_->telemetry.registry; }

void node::mark_ready() {
  if (!impl_->stopped()) impl_->mark_ready();
}

std::vector<member_info> node::members() const {
  std::vector<member_info> members;
  if (can_inspect(*impl_))
    for (const auto& member : impl_->inspect_membership().members) members.push_back(member_info_of(member));
  return members;
}

bool node::joined() const { return can_inspect(*impl_) && impl_->inspect_membership().joined; }

result<void> node::set_policy(std::string_view service, balancing::policy_kind kind,
                              const std::vector<weight_setting>& weights) {
  if (const auto problem = impl_->blocking_call_error()) return *problem;
  return runtime::block_on_callback<result<void>>([&](auto respond) {
    impl_->router().set_policy(std::string(service), std::bind_front(balancing::make_policy, kind), weights,
                               std::move(respond));
  });
}

result<void> node::set_policy(std::string_view service, const balancing::policy_factory& make_policy) {
  if (const auto problem = impl_->blocking_call_error()) return *problem;
  return runtime::block_on_callback<result<void>>([&](auto respond) {
    impl_->router().set_policy(std::string(service), make_policy, {}, std::move(respond));
  });
}

result<balancing::explanation> node::explain(std::string_view service) const {
  if (const auto problem = impl_->blocking_call_error()) return *problem;
  auto view = runtime::block_on_callback<result<router::router_actor::service_view>>([&](auto respond) {
    impl_->router().explain(std::string(service), std::nullopt, std::nullopt, "", std::move(respond));
  });
  if (!view) return view.error();
  return std::move(view->replicas);
}

const std::string& node::name() const { return impl_->shared->name; }

const std::string& node::cluster() const { return impl_->options.cluster; }

const endpoint& node::address() const { return impl_->shared->address; }

const endpoint* node::gateway_address() const {
  return impl_->gateway_address ? &*impl_->gateway_address : nullptr;
}

const endpoint* node::metrics_address() const {
  return impl_->metrics_address ? &*impl_->metrics_address : nullptr;
}

identity node::self() const { return impl_->shared->self; }

bool node::is_encrypted() const { return impl_->shared->is_encrypted; }

const std::vector<std::string>& node::arguments() const {
  impl_->arguments_read = true;
  return impl_->arguments;
}

std::size_t node::stop() {
  if (impl_->is_on_actor_thread() || runtime::actor_system::is_on_pool_thread())
    throw framework_error(code::failed_precondition,
                          "stop() waits for the node's own threads, so it cannot be called from a handler, "
                          "the event loop or the worker pool; call it from another thread");
  return impl_->stop();
}

void node::on_shutdown_request(const std::function<void(const std::string& why)>& callback) {
  std::unique_lock lock(impl_->mutex);
  impl_->on_stop_request = callback;
  const auto pending_reason = impl_->stop_reason;
  lock.unlock();
  if (!pending_reason.empty()) callback(pending_reason);
}

}  // namespace troupe
