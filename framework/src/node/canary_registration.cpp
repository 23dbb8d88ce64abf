#include "node/canary_registration.hpp"

#include <utility>

#include "node/ask_actor.hpp"

namespace troupe {

result<void> publish_canary(managed_node& host_node, const std::string& service,
                            const service_config& config) {
  if (!config.canary_percent) return {};
  const auto& version = host_node.options.version_label;
  if (version.empty())
    return error{
        code::invalid_argument,
        service + ": hosting.canary_percent requires a version label; set the node's 'version_label' option"};
  return ask_actor<result<void>>([&](auto respond) {
    host_node.gossip().set_canary({service, version, membership::to_basis_points(*config.canary_percent)},
                                  std::move(respond));
  });
}

}  // namespace troupe
