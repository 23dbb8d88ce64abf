// Hosts the server's services on the node, and replaces their schemas if the server is upgraded.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "attached_service.hpp"
#include "node/node_access.hpp"
#include "service_schema.hpp"

namespace troupe::attach {

/// Not thread-safe. It must outlive the node, which refers to its schemas.
class service_host {
 public:
  /// The arguments must outlive the node.
  service_host(const node& target, const options& config, upstream& server)
      : node_(target), config_(config), server_(server) {}

  /// Imports `protos`, and makes the node advertise exactly the `services`. Their layout follows the files of
  /// the options, and otherwise the schemas of `replicas` and this node's last ones. Blocks.
  result<void> update(const idl::proto_set& protos, const std::vector<std::string>& services,
                      const std::vector<reflection::interface_view>& replicas);

 private:
  result<std::vector<reflection::interface_view>> import_services(
      const idl::proto_set& protos, const std::vector<reflection::interface_view>& replicas) const;
  result<void> host(reflection::interface_view view);

  const node_access node_;
  const options& config_;
  upstream& server_;
  /// Every version that was hosted. Requests and statistics may still refer to an old one.
  std::vector<std::unique_ptr<const service_schema>> versions_;
  std::map<std::string, current_schema> hosted_;
};

}  // namespace troupe::attach
