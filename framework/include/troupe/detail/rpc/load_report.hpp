// The load report that a replica attaches to every response, as input to client-side load balancing.
//
// The caller cannot verify a report. It measures the round trip itself, and counts whatever exceeds the
// reported times as network latency to that replica. A replica therefore cannot attract more traffic by
// understating its times.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::rpc {

/// Signals from a replica to its callers.
enum class load_flag : std::uint8_t {
  none = 0,
  overloaded = 1,  // the replica is shedding load or is about to; callers should send less
  draining = 2,    // the replica is shutting down; callers should use other replicas
  overloaded_and_draining = 3,
};

constexpr load_flag operator|(load_flag left, load_flag right) {
  return static_cast<load_flag>(static_cast<std::uint8_t>(left) | static_cast<std::uint8_t>(right));
}

/// A breakdown of the time that one request spent at its server.
struct time_spent {
  duration queued{0};     // waiting for the handler to start
  duration executing{0};  // running on a worker
  duration suspended{0};  // awaiting a timer or another service, without holding a worker

  constexpr duration total() const { return queued + executing + suspended; }
};

/// The load of one service on one replica when the response was written. Zero means unknown, except for
/// `in_flight` and `suspended`.
struct load_report {
  std::uint32_t in_flight = 0;  // admitted, unfinished requests from all callers, including this request
  std::uint32_t suspended = 0;  // requests whose handlers await a timer or another service
  std::uint32_t caller_in_flight = 0;  // requests in flight from the caller that receives this report
  std::uint32_t workers = 0;           // number of requests that can execute in parallel
  std::uint32_t limit = 0;             // concurrency limit, above which requests are rejected
  duration queue_delay{0};             // moving average of the wait before a handler starts
  duration service_time{0};            // mean time that a request runs on a worker
  duration service_time_age{0};        // time since `service_time` was last updated
  duration age{0};                     // age of this report when it was sent; always 0 from a Troupe server
  load_flag flags = load_flag::none;
  time_spent spent;  // timing of the request being responded to; zero if not executed or not reported

  constexpr bool has(load_flag flag) const {
    return (static_cast<std::uint8_t>(flags) & static_cast<std::uint8_t>(flag)) != 0;
  }
};

}  // namespace troupe::rpc
