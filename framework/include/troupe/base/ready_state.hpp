// Whether a replica of a service accepts requests. See framework/docs/guides/background-work.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

/// The numbers are sent in gossip.
enum class ready_state : std::uint8_t {
  ready = 0,
  starting = 1,   // `service::on_start` has not returned yet
  not_ready = 2,  // the service has called `context::set_ready(false)`
};

constexpr std::string_view to_string(ready_state value) {
  return value == ready_state::ready ? "ready" : value == ready_state::starting ? "starting" : "not ready";
}

}  // namespace troupe
