// The option table of `service_config`, and its conversion to the parameters of admission control.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/options/service_config.hpp>

#include "admission/options.hpp"
#include "base/option_list.hpp"

namespace troupe::server {

inline constexpr option_bounds rate_limit_bounds = between(0, 1'000'000).with_unit("requests per second");
inline constexpr option_bounds burst_bounds = between(0, 1'000'000).with_unit("requests");

/// The parameters of a hosted service that are not options. Only tests change them.
struct service_tuning {
  std::optional<std::uint32_t> max_queue_size;  // by default, derived from `service_config::max_in_flight`
};

admission::options admission_options_of(const service_config& config, const service_tuning& tuning);

option_list<service_config> hosting_option_list();

}  // namespace troupe::server
