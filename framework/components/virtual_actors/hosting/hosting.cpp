#include <utility>

#include <troupe/virtual_actors.hpp>

#include "node/node_access.hpp"
#include "virtual_actors/hosting/actor_registry.hpp"
#include "virtual_actors/hosting/topic_actor.hpp"
#include "virtual_actors/storage/backends.hpp"

namespace troupe {

namespace {

/// REQUIRES: the caller holds the node's `hosting_mutex`.
virtual_actors::actor_registry& registry_of(node_impl& owner) {
  for (auto* const extension : owner.extensions())
    if (auto* const registry = dynamic_cast<virtual_actors::actor_registry*>(extension)) return *registry;
  return owner.add_extension(std::make_unique<virtual_actors::actor_registry>(owner));
}

}  // namespace

std::shared_ptr<storage::store> open_store(std::string_view location) {
  auto opened = storage::open_lazily(location);
  if (!opened) throw start_error(opened.error());
  return *opened;
}

void detail::host_actors(node& host, const interface_descriptor& interface, const service_config& config,
                         std::shared_ptr<storage::store> store, actor_class actors) {
  node_access(host).extend([&](node_impl& owner) {
    return registry_of(owner).host(interface, config, std::move(store), std::move(actors));
  });
}

void detail::host_topics(node& host, const std::shared_ptr<storage::store>& store,
                         const topic_options& options, const service_config& config,
                         std::vector<capnp::StructSchema> message_types) {
  auto topic_class = virtual_actors::make_topic_class(options, std::move(message_types));
  if (!topic_class) throw start_error(topic_class.error());
  detail::host_actors(host, virtual_actors::topic_interface(), config, store, std::move(*topic_class));
}

}  // namespace troupe
