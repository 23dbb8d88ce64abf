// The attempts to fire one reminder or to deliver one message: their count, the backoff and the dead-letter
// state. Times are in Unix microseconds.
//
// An attempt is committed to the store before it starts. So it counts even if it crashes the node, and it
// does not start while the store rejects writes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/virtual_actors/sharding/options.hpp>

namespace troupe::virtual_actors {

struct retry_state {
  std::uint32_t attempts = 0;  // the attempts that have started
  bool is_dead = false;        // no further attempt starts
  std::uint64_t not_before = 0;
  std::string last_error;  // empty unless the last attempt has failed

  /// Counts an attempt that is about to start. If the limit has been reached, marks this state as dead and
  /// returns false instead.
  bool begin_attempt(std::uint64_t now, const sharding::options& options) {
    if (is_exhausted(options)) {
      give_up("the last attempt did not finish; it may have crashed the node");
      return false;
    }
    ++attempts;
    last_error.clear();
    not_before = now + backoff(options);
    return true;
  }
  bool is_unfinished() const { return attempts > 0 && last_error.empty(); }
  void fail_attempt(std::string_view reason, std::uint64_t now, const sharding::options& options) {
    give_up(reason);
    is_dead = is_exhausted(options);
    not_before = now + backoff(options);
  }
  void give_up(std::string_view reason) {
    constexpr std::size_t max_error_bytes = 256;
    last_error = reason.substr(0, max_error_bytes);
    is_dead = true;
  }

  friend bool operator==(const retry_state&, const retry_state&) = default;

 private:
  bool is_exhausted(const sharding::options& options) const {
    return options.max_attempts != 0 && attempts >= options.max_attempts;
  }
  std::uint64_t backoff(const sharding::options& options) const {
    duration delay = 1s;
    for (std::uint32_t i = 1; i < attempts && delay < options.max_backoff; ++i) delay *= 4;
    return to_micros(std::min(delay, options.max_backoff));
  }
};

}  // namespace troupe::virtual_actors
