#include "node/virtual_actor_registry.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <utility>
#include <vector>

#include <unistd.h>

#include <troupe/detail/runtime/blocking.hpp>

#include "node/node_impl.hpp"
#include "runtime/clock.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe {

namespace {

/// In bytes: the machine's, or the least limit of this process's cgroups (version 2).
std::uint64_t memory_limit() {
  auto least = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (!line.starts_with("0::/")) continue;
    std::filesystem::path folder = "/sys/fs";
    for (const auto& part : std::filesystem::path("cgroup") / line.substr(4))
      if (std::uint64_t limit = 0; std::ifstream((folder /= part) / "memory.max") >> limit)
        least = std::min(least, limit);
  }
  return least;
}

sharding::presence presence_of(membership::state state) {
  switch (state) {
    case membership::state::alive:
      return sharding::presence::alive;
    case membership::state::suspect:
      return sharding::presence::suspect;
    case membership::state::dead:
      return sharding::presence::dead;
    case membership::state::left:
      break;
  }
  return sharding::presence::left;
}

sharding::membership_snapshot view_for(const std::string& service,
                                       const membership::gossip_actor::report& seen) {
  sharding::membership_snapshot made{.isolated = seen.isolated};
  if (!seen.joined) return made;
  for (const auto& each : seen.members) {
    auto& member = made.members[each.id.node] = {each.id.epoch, each.name, presence_of(each.state)};
    for (const auto& offered : each.registration.services)
      if (offered.name == service && each.mode == membership::mode::ready) member.weight = offered.weight;
  }
  return made;
}

/// But for its actors, its options and its store.
virtual_actors::runtime_context setting_on(node_impl& node, const std::string& service) {
  return {.service = service,
          .self = node.shared->self.node(),
          .cluster = node.shared->cluster,
          .now = runtime::now,
          .wall = runtime::wall_micros,
          .after =
              [port = node.port](duration wait, std::function<void()> what) {
                const auto& home = runtime::run_queue::current();
                wait > 0s ? port->after(wait, home, std::move(what)) : home->post(std::move(what));
              },
          .ask_view =
              [&node, service](std::function<void(sharding::membership_snapshot)> told) {
                node.gossip().inspect(
                    [service, told = std::move(told)](const auto& seen) { told(view_for(service, seen)); });
              },
          .complain = runtime::rate_limited_logger(node.shared->log, service)};
}

}  // namespace

result<void> virtual_actor_registry::host(node_impl& on, const interface_descriptor& interface,
                                          const service_config& wanted, std::shared_ptr<storage::store> store,
                                          actor_class actors) {
  const auto name = wanted.name_for(interface.service);
  const auto how = effective_service_config(on.options, name, wanted);
  if (!store) return error{code::invalid_argument, name + " needs a store: see troupe::open_store"};
  if (how.instances != 1)
    return error{code::invalid_argument, name +
                                             ": hosting.instances must be 1 for virtual actors; for more "
                                             "cores run more nodes, or compute by on_pool"};
  auto in = setting_on(on, name);
  in.actors = std::move(actors);
  in.store = std::move(store);
  in.options = how.actors;
  if (in.options.max_memory_bytes == 0) in.options.max_memory_bytes = memory_limit() / 2;
  const auto port = std::make_shared<virtual_actors::activation_manager_handle>();
  auto hosted = on.host(interface, wanted, [&interface, in = std::move(in), port] {
    return std::make_unique<virtual_actors::host>(interface, in, port);
  });
  const std::lock_guard lock(mutex_);
  if (hosted) ports_.emplace(name, port);
  return hosted;
}

std::shared_ptr<virtual_actors::activation_manager_handle> virtual_actor_registry::find(
    std::string_view service) const {
  const std::lock_guard lock(mutex_);
  const auto found = ports_.find(service);
  return found != ports_.end() ? found->second : nullptr;
}

bool virtual_actor_registry::hand_over(duration limit) const {
  const auto leaving = std::make_shared<std::atomic<std::size_t>>();
  {
    const std::lock_guard lock(mutex_);
    *leaving = ports_.size();
    for (const auto& [name, port] : ports_)
      port->post(
          [leaving](virtual_actors::activation_manager& all) { all.leave([leaving] { --*leaving; }); });
  }
  return runtime::poll_until([&] { return *leaving == 0; }, limit);
}

void virtual_actor_registry::linger() const {
  if (const std::lock_guard lock(mutex_); ports_.empty()) return;
  runtime::sleep_for(retry::options{}.max_unavailable_backoff + 100ms);
}

}  // namespace troupe
