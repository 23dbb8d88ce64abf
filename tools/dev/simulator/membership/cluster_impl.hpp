// Definitions shared by the source files that implement `cluster`. Do not include this header elsewhere.
#pragma once

#include <ctime>
#include <optional>

#include "cluster.hpp"

namespace troupe::simulator {

struct cluster::stream {
  bool is_open = false;
  purpose use = purpose::sync;
  std::uint32_t generation = 0;  // incremented on close, so that pending events for the stream are ignored
  std::uint32_t from = 0, to = 0;
  std::uint32_t from_generation = 0, to_generation = 0;
  endpoint peer_address;
  identity ping_target;  // for a ping, the process instance that must respond
  std::optional<membership::sync_session> client_session, server_session;
  membership::sync_message in_flight;
};

inline constexpr std::size_t max_retained_events = 64;
/// The maximum additional delay of a replayed packet.
inline constexpr duration max_replay_delay = 60s;

inline duration thread_cpu() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return std::chrono::seconds(now.tv_sec) + duration(now.tv_nsec);
}

/// Calls `operation` on the node's state machine, then carries out the resulting actions. Not reentrant.
template <class Act>
void cluster::invoke(std::uint32_t node, Act&& operation, invariant_checker::arrival arrival_kind) {
  auto& process = nodes_[node];
  const bool is_timed = node == 0;
  const auto cpu_before = is_timed ? thread_cpu() : duration{0};
  // The state machine may keep the `events` vector as its own buffer. Discard the vector if it has grown
  // large, so that nodes do not each end up holding capacity for thousands of events.
  if (scratch_.events.capacity() > max_retained_events) scratch_ = {};
  scratch_.clear();
  operation(*process.protocol, local_time(process), scratch_);
  if (is_timed) first_node_cpu_ += thread_cpu() - cpu_before;
  apply_actions(node, scratch_, arrival_kind);
}

}  // namespace troupe::simulator
