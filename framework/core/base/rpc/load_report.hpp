// The load report that a replica attaches to every response, as input to client-side load balancing.
//
// The caller cannot verify a report. It measures the round trip itself, and counts whatever exceeds the
// reported times as network latency to that replica. A replica therefore cannot attract more traffic by
// understating its times.
#pragma once

#include <cstdint>
#include <string_view>

#include <troupe/time.hpp>

namespace troupe::rpc {

/// Signals from a replica to its callers.
enum class load_flag : std::uint8_t {
  none = 0,
  overloaded = 1,  // the replica is shedding load or is about to; callers should send less
  draining = 2,    // the replica is shutting down; callers should use other replicas
  overloaded_and_draining = 3,
  /// This request was shed because the replica's queue cannot meet its deadlines, and not at a configured
  /// limit. Without `overloaded`, that holds only for the requests that need one contended lock.
  shed = 8,
};

constexpr load_flag operator|(load_flag left, load_flag right) {
  return static_cast<load_flag>(static_cast<std::uint8_t>(left) | static_cast<std::uint8_t>(right));
}

/// A breakdown of the time that one request spent at its server.
struct time_spent {
  duration queued{0};     // waiting for the handler to start
  duration executing{0};  // running on a worker
  duration suspended{0};  // awaiting something, such as a database or another service

  constexpr duration in_handler() const { return executing + suspended; }
  constexpr duration total() const { return queued + in_handler(); }
};

/// Averages over a method's recent requests, for each unit of their cost. All zero if it has not completed
/// any.
struct recent_requests {
  duration queue_delay{0};   // `time_spent::queued`
  duration service_time{0};  // `time_spent::in_handler`
  float concurrency = 0;     // the requests in flight when a request arrived, including itself
  duration age{0};           // the time since the last of these requests ended
  /// Like `service_time`, but it never forgets requests because the service was idle. It thus covers many
  /// requests even under light load. Zero until there have been enough.
  duration long_run_service_time{0};
};

/// The load of one service on one replica when the response was written. Each request counts with its cost
/// (call_cost.hpp). The report leaves out long polls, and open streams that have no cost.
struct load_report {
  double in_flight = 0;         // admitted, unfinished requests from all callers, including this request
  double caller_in_flight = 0;  // those of `in_flight` from the caller that receives this report
  double long_waits = 0;        // those of `in_flight` whose methods wait long (admission/service_load.hpp)
  std::uint32_t workers = 0;    // number of handlers that can execute in parallel; 0 if unknown
  /// The replica's number for the called method, which a load query can name. 0 if there is none.
  std::uint16_t method = 0;
  bool is_long_wait = false;  // true if that method is one of those that wait long
  recent_requests recent{};   // of that method
  duration age{0};            // age of this report when it was sent; always 0 from a Troupe server
  load_flag flags = load_flag::none;
  time_spent spent;  // timing of the request being responded to; zero if not executed or not reported
  std::string_view metrics{};  // encoded as in load_metrics.hpp; owned by the report's source

  constexpr bool has(load_flag flag) const {
    return (static_cast<std::uint8_t>(flags) & static_cast<std::uint8_t>(flag)) != 0;
  }
};

}  // namespace troupe::rpc
