// The settings that are in effect for a service on one node, and the source of each. The precedence of the
// sources is listed in framework/docs/guides/traffic-policy.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "base/rpc/traffic_policy.hpp"
#include "connection.hpp"

namespace troupe::command {

struct effective_setting {
  std::string key;     // as in a policy file
  std::string value;   // "-" if the setting does not apply
  std::string source;  // "default", "IDL", "options" or "policy vN"; empty if the setting does not apply
};

class effective_settings {
 public:
  /// Asks the node `node_name`, or a replica of the service if the name is empty. `interface` must outlive
  /// this object. Throws `command_error` on failure.
  effective_settings(const connection& cluster, const reflection::interface_view& interface,
                     const std::string& node_name);

  /// Returns the name of the node that has been asked.
  const std::string& node_name() const { return node_name_; }
  /// Omits the rate limit if it depends on options and the node does not host the service.
  std::vector<effective_setting> of_service() const;
  /// Returns the same keys for every method.
  std::vector<effective_setting> of_method(const reflection::method_view& method) const;

 private:
  std::string policy_source() const;
  /// A node's option counts as the default if it has the default's value.
  effective_setting resolve_number(std::string key, std::optional<double> in_policy, double in_options,
                                   double by_default) const;
  void append_balancing(std::vector<effective_setting>& settings) const;

  const reflection::interface_view& interface_;
  std::string node_name_;
  rpc::traffic_policy policy_;
  std::optional<response<admin::Admin::ServiceOptionsResults>> options_;
  std::optional<response<admin::Admin::ExplainResults>> explanation_;
};

}  // namespace troupe::command
