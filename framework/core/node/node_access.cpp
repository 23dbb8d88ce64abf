#include "node/node_access.hpp"

#include <algorithm>
#include <utility>

#include "node/config/traffic_policy_file.hpp"
#include "node/node_impl.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

namespace troupe {

member_info member_info_of(const membership::member& member) {
  member_info info{.id = member.id,
                   .name = member.name,
                   .address = member.address,
                   .zone = member.registration.zone,
                   .version_label = member.registration.version_label,
                   .state = member.state,
                   .mode = member.mode};
  for (const auto& service : member.registration.services)
    info.services.push_back({service.name, service.weight, service.readiness});
  return info;
}

std::vector<membership::member> node_access::members() const { return impl_.inspect_membership().members; }

std::vector<policy_revision> node_access::traffic_policies() const {
  return runtime::block_on_callback<policy_manager::report>(
             [this](auto respond) { impl_.policies().list("", std::move(respond)); })
      .revisions;
}

result<std::vector<policy_revision>> node_access::apply_traffic_policies(std::string_view text) const {
  const auto tables = parse_traffic_policies(text, "traffic policy");
  if (!tables) return tables.error();
  const auto current = traffic_policies();
  std::vector<policy_revision> revisions;
  for (const auto& table : *tables) {
    const auto newest = std::ranges::find(current, table.service, &policy_revision::service);
    revisions.push_back({table.service, newest == current.end() ? 1 : newest->version + 1,
                         runtime::wall_micros(), impl_.shared->name, table.text});
  }
  const auto added = runtime::block_on_callback<result<void>>(
      [&](auto respond) { impl_.policies().add(revisions, std::move(respond)); });
  if (!added) return added.error();
  return revisions;
}

result<router::recent_call> node_access::find_call(const std::string& name) const {
  return runtime::block_on_callback<result<router::recent_call>>(
      [&](auto respond) { impl_.router().find_call(name, std::move(respond)); });
}

runtime::actor_runtime& node_access::engine() const { return impl_.shared->engine; }

void node_access::await_loops() const {
  for (std::size_t i = 0; i < engine().loop_count(); ++i)
    runtime::block_until_called([&](auto on_done) { engine().loop(i).post(std::move(on_done)); });
}

std::shared_ptr<router::channel> node_access::channel() const { return impl_.port; }

managed_node& node_access::managed() const { return impl_; }

std::string node_access::shutdown_reason() const {
  const std::lock_guard lock(impl_.mutex);
  return impl_.stop_reason;
}

void node_access::extend(const std::function<result<void>(node_impl&)>& add) const {
  if (const auto problem = impl_.hosting_error()) throw start_error(*problem);
  const std::lock_guard lock(impl_.hosting_mutex);
  if (impl_.stopped()) throw start_error({code::unavailable, "the node is stopping"});
  if (const auto added = add(impl_); !added) throw start_error(added.error());
}

void node_access::while_running(const std::function<void(managed_node&)>& use) const {
  const std::lock_guard lock(impl_.running_mutex);
  if (impl_.stopped()) throw start_error({code::unavailable, "the node is stopping"});
  use(impl_);
}

result<void> node_access::host(const interface_descriptor& interface, const service_config& config,
                               const std::function<std::unique_ptr<service>()>& factory) const {
  const std::lock_guard lock(impl_.hosting_mutex);
  if (impl_.stopped()) return {code::unavailable, "the node is stopping"};
  return impl_.host(interface, config, [factory](std::size_t) { return factory(); }, {.on_start = true});
}

result<void> node_access::replace_interface(const std::string& service,
                                            const interface_descriptor* interface) const {
  const std::lock_guard lock(impl_.hosting_mutex);
  if (impl_.stopped()) return {code::unavailable, "the node is stopping"};
  return impl_.hosted().replace_interface(service, interface);
}

}  // namespace troupe
