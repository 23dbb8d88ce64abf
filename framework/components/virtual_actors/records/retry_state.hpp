// The attempts to fire one reminder or to deliver one message: their count, the backoff and the dead-letter
// state. Times are in Unix microseconds.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/options/service_config.hpp>
#include <troupe/stored.capnp.h>

namespace troupe::virtual_actors {

/// See `Retry` in idl/troupe/stored.capnp.
struct retry_state {
  std::uint32_t attempts = 0, failures = 0;
  bool has_committed = false;
  bool is_dead = false;  // no further attempt starts
  std::uint64_t not_before = 0;
  std::string last_error;

  void fail_attempt(std::string_view reason, std::uint64_t now, const actor_options& options);
  /// Ends an attempt that has failed through no fault of the work, so that other work goes first.
  void postpone(std::string_view reason, std::uint64_t now, duration delay = 10s);
  void give_up(std::string_view reason);

  static retry_state read(stored::Retry::Reader source);
  void write(stored::Retry::Builder target) const;
  friend bool operator==(const retry_state&, const retry_state&) = default;
};

}  // namespace troupe::virtual_actors
