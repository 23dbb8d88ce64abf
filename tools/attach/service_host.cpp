#include "service_host.hpp"

#include <algorithm>
#include <utility>

#include "import_proto/load_services.hpp"
#include "node/admin/managed_node.hpp"

namespace troupe::attach {

result<void> service_host::update(const idl::proto_set& protos, const std::vector<std::string>& services,
                                  const std::vector<reflection::interface_view>& replicas) {
  auto imported = import_services(protos, replicas);
  if (!imported) return imported.error();
  // Withdraw the removed services first, because they count towards the registration's size limit.
  for (const auto& entry : hosted_)
    if (std::ranges::count(services, entry.first) == 0)
      if (auto withdrawn = node_.replace_interface(entry.first, nullptr); !withdrawn) return withdrawn;
  for (auto& view : *imported)
    if (std::ranges::count(services, view.service()) > 0)
      if (auto hosted = host(std::move(view)); !hosted) return hosted;
  return {};
}

result<std::vector<reflection::interface_view>> service_host::import_services(
    const idl::proto_set& protos, const std::vector<reflection::interface_view>& replicas) const {
  const idl::previous_sources files{.files = {config_.schemas.begin(), config_.schemas.end()}};
  auto history = files;
  for (const auto& replica : replicas) history.services.push_back(replica.schema());
  for (const auto& entry : hosted_) history.services.push_back(entry.second.load()->view().schema());
  auto options = config_.annotations;
  options.requires_matches = hosted_.empty();  // An upgrade or a rollback of the server may remove a method.
  auto imported = idl::import_protos(protos, options, history);
  // Calls work without a common history too, but are then converted.
  if (!imported) imported = idl::import_protos(protos, options, files);
  if (!imported) return imported.error();
  return idl::load_services(*imported);
}

result<void> service_host::host(reflection::interface_view view) {
  const auto name = view.service();
  const service_config hosting{.runs_on = placement::event_loop, .max_concurrency = config_.concurrency};
  if (effective_service_config(node_.managed().options, name, hosting).runs_on != hosting.runs_on)
    return {code::invalid_argument,
            name + " always runs on the event loop; remove the option hosting.runs_on"};
  const auto mapping = protobuf::service_mapping::create(name, view.methods());
  if (!mapping) return mapping.error();
  auto schema = std::make_unique<const service_schema>(std::move(view), *mapping);
  const auto [entry, is_new] = hosted_.try_emplace(name);
  auto& current = entry->second;
  if (is_new || !schema->equals(*current.load())) {
    // A server that alternates between versions must not make the list grow.
    const auto known = std::ranges::find_if(versions_, [&](const auto& old) { return schema->equals(*old); });
    current = (known != versions_.end() ? *known : versions_.emplace_back(std::move(schema))).get();
    node_.managed().shared->log->info("serving {} {}", is_new ? "the service" : "a new schema of", name);
  }
  if (!is_new) return node_.replace_interface(name, &current.load()->descriptor());
  auto hosted = node_.host(current.load()->descriptor(), hosting,
                           [this, &current] { return std::make_unique<attached_service>(current, server_); });
  if (!hosted) hosted_.erase(entry);
  return hosted;
}

}  // namespace troupe::attach
