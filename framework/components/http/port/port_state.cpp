#include "http/port/port_state.hpp"

#include <algorithm>
#include <utility>

#include "net/process.hpp"

namespace troupe::http {

std::size_t connection_limit(const gateway::options& config, std::size_t sixteenths, std::size_t loop_count) {
  constexpr std::size_t descriptors_per_loop = 8;  // epoll, the timers, and the first connections to replicas
  const auto total = net::max_descriptors();
  const auto available = total - std::min(total, (loop_count - 1) * descriptors_per_loop);
  return std::clamp<std::size_t>(available / 16 * sixteenths, 1, config.max_connections);
}

port_state::port_state(std::string port_name, managed_node& host, gateway::options port_config,
                       std::size_t max_connections)
    : name(std::move(port_name)),
      node(host),
      config(std::move(port_config)),
      connections(max_connections),
      limits(config, node.shared->memory, node.options.pool_threads, max_connections) {
  if (!config.certificate.empty()) certificate.emplace(config, node);
}

}  // namespace troupe::http
