// The members of a cluster, as `node::members` reports them. These are plain values that can be copied
// between threads. See framework/docs/concepts/membership.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>

namespace troupe {

/// A member's state as determined by the failure detector. A member that is `suspect` or `dead` becomes
/// `alive` again if it turns out to be running. `left` is final until its process restarts.
enum class member_state : std::uint8_t { alive = 0, suspect = 1, dead = 2, left = 3 };

/// A member's lifecycle phase. Only the member itself sets it.
enum class member_mode : std::uint8_t { joining = 0, ready = 1, draining = 2 };

/// Whether a replica of a service accepts requests. See framework/docs/guides/background-work.md.
enum class ready_state : std::uint8_t {
  ready = 0,
  starting = 1,   // `service::on_start` has not returned yet
  not_ready = 2,  // the service has called `context::set_ready(false)`
  refused = 3,    // its schema conflicts with that of the serving replicas; see guides/rolling-upgrades.md
};

std::string_view to_string(member_state value);
std::string_view to_string(member_mode value);
constexpr std::string_view to_string(ready_state value) {
  return value == ready_state::ready      ? "ready"
         : value == ready_state::starting ? "starting"
         : value == ready_state::refused  ? "refused"
                                          : "not ready";
}

/// One service that a member hosts.
struct service_info {
  std::string name;            // such as "shop.Cart"
  std::uint32_t weight = 100;  // see `service_config::weight`
  ready_state readiness = ready_state::ready;
};

/// A snapshot of what the local node knows about one member.
struct member_info {
  identity id;
  std::string name;
  endpoint address;
  std::string zone;           // empty if the member has none
  std::string version_label;  // empty if the member has none
  member_state state = member_state::alive;
  member_mode mode = member_mode::joining;
  std::vector<service_info> services;
};

}  // namespace troupe
