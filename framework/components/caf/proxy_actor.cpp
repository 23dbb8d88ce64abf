#include <string>
#include <utility>
#include <vector>

#include <caf/message_handler.hpp>

#include <troupe/caf.hpp>

#include "caf/publication.hpp"
#include "caf/status.hpp"
#include "node/node_access.hpp"
#include "node/node_impl.hpp"
#include "runtime/caf/messages.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe::detail {

struct call_finished {
  std::uint64_t id = 0;
  caf::message response;
};
struct instances_found {
  std::string service;
  std::vector<runtime::actor_address> instances;
  publication_ptr source;  // null unless the service is a published actor
};

}  // namespace troupe::detail

CAF_BEGIN_TYPE_ID_BLOCK(troupe_proxy, troupe::caf_adapter::proxy_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_proxy, troupe::detail::call_finished)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_proxy, troupe::detail::instances_found)
CAF_END_TYPE_ID_BLOCK(troupe_proxy)

namespace troupe::detail {

namespace {

[[maybe_unused]] const bool has_proxy_types = caf_adapter::register_types<caf::id_block::troupe_proxy>();

/// Keeps the handle of a hosted service reachable, because a monitor does not.
struct hosted_entry final : node_extension {
  explicit hosted_entry(std::pair<std::string, std::uint64_t> service_and_interface)
      : key(std::move(service_and_interface)) {}

  void stop(duration) override { proxy = nullptr; }

  const std::pair<std::string, std::uint64_t> key;
  caf::actor proxy;  // until the node stops, only `node_access::while_running` may use it
};

hosted_entry& find_or_add_entry(node_impl& host, const std::pair<std::string, std::uint64_t>& key) {
  for (auto* const extension : host.extensions())
    if (auto* const entry = dynamic_cast<hosted_entry*>(extension); entry != nullptr && entry->key == key)
      return *entry;
  return host.add_extension(std::make_unique<hosted_entry>(key));
}

caf::error crash_of(const std::string& service, const std::string& failure) {
  return to_caf_error(make_call_error(code::internal, "service " + service + " crashed: " + failure));
}

}  // namespace

proxy_actor::pending_response::~pending_response() {
  if (proxy_) fail(make_call_error(code::unavailable, "this node has stopped"));
}

void proxy_actor::pending_response::succeed(caf::message values) {
  caf_adapter::send(std::exchange(proxy_, nullptr), call_finished{id_, std::move(values)});
}

void proxy_actor::pending_response::fail(const call_error& failure) {
  succeed(caf::make_message(to_caf_error(failure)));
}

proxy_actor::proxy_actor(caf::actor_config& config, behavior_factory make_handlers, node_id target,
                         const channel_ptr& channel)
    : event_based_actor(config),
      make_handlers_(std::move(make_handlers)),
      target_(target),
      log_error_(runtime::rate_limited_logger(channel->log, "a CAF handle of a service")) {}

std::shared_ptr<proxy_actor::pending_response> proxy_actor::defer_response() {
  promises_.emplace(++next_id_, make_response_promise());
  return std::make_shared<pending_response>(caf::actor_cast<caf::actor>(this), next_id_);
}

caf::behavior proxy_actor::make_behavior() {
  // A sender that has no handler for its result returns an error. Other actors may share this handle.
  caf_adapter::set_error_handler(*this, [this](const caf::error& failure) {
    log_error_("an actor did not accept its result; use request() instead of send(): " +
               caf_adapter::describe(failure));
  });
  const caf::message_handler own{
      [this](call_finished& call) {
        auto promise = std::move(promises_.extract(call.id).mapped());
        if (promise.async() && call.response.match_elements<caf::error>())
          log_error_("a call that was made with send() has failed: " +
                     to_call_error(call.response.get_as<caf::error>(0)).explain());
        if (!promise.async() || !call.response.empty()) promise.deliver(std::move(call.response));
      },
      [this](const instances_found& found) {
        if (found.instances.empty()) return quit();
        caf_adapter::set_down_handler(*this, [this, service = found.service](const caf::down_msg& down) {
          quit(down.reason ? crash_of(service, runtime::failure_of(down.reason)) : caf::error());
        });
        std::vector<caf::actor> handles;
        for (const auto& instance : found.instances) handles.push_back(runtime::handle_of(instance));
        // A supervised actor takes its service with it.
        if (found.source && !found.source->is_supervised()) {
          handles.push_back(found.source->latest_actor());
          if (!handles.back()) return quit();  // The node has stopped.
        }
        for (const auto& handle : handles) {
          if (!handle) return quit(crash_of(found.service, "it has already exited"));
          caf_adapter::monitor(*this, handle);
          monitored_.push_back(handle.address());
        }
      }};
  return own.or_else(std::exchange(make_handlers_, nullptr)(*this));
}

void proxy_actor::on_exit() {
  for (const auto& instance : std::exchange(monitored_, {})) caf_adapter::demonitor(*this, instance);
  const auto failure = to_caf_error(
      make_call_error(code::unavailable, "the service's handle exited before the call had finished"));
  for (auto& [id, promise] : std::exchange(promises_, {})) promise.deliver(failure);
}

caf::actor find_or_spawn_hosted(node& host, const std::string& service, std::uint64_t interface_id,
                                const std::function<caf::actor()>& spawn) {
  const node_access access(host);
  caf::actor proxy;
  access.while_running([&](managed_node& running) {
    if (running.interface_of(service) == nullptr)
      throw start_error({code::not_found, "node " + host.name() + " does not host " + service +
                                              "; host it first, or use remote_actor() for other nodes"});
    auto& entry = find_or_add_entry(access.impl(), {service, interface_id});
    if (is_alive(entry.proxy)) return void(proxy = entry.proxy);
    proxy = entry.proxy = spawn();
    running.server().find_instances(service, [service, address = proxy.address(),
                                              source = find_publication(running, service)](auto instances) {
      if (const auto receiver = caf::actor_cast<caf::actor>(address))
        caf_adapter::send(receiver, instances_found{service, std::move(instances), source});
    });
  });
  return proxy;
}

}  // namespace troupe::detail
