// The names of the built-in admin services. Operators need them to repair a cluster, so they are exempt from
// traffic policies, injected faults and the application's interceptors, and have stricter authorization.
// Lists of services, statistics and traces omit them.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace troupe {

/// Every member hosts this service.
inline constexpr std::string_view admin_service_name = "troupe.Admin";
/// A member hosts this service if it hosts virtual actors.
inline constexpr std::string_view actor_admin_service_name = "troupe.ActorAdmin";
inline constexpr std::array admin_service_names = {admin_service_name, actor_admin_service_name};
/// In a gateway's metrics, the service of its own endpoints, such as health probes.
inline constexpr std::string_view gateway_endpoints_name = "troupe.Gateway";

constexpr bool is_admin_service(std::string_view service) {
  return std::ranges::find(admin_service_names, service) != admin_service_names.end();
}

}  // namespace troupe
