// What an actor's row records about work that may have crashed a node. Times are in Unix microseconds.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <troupe/stored.capnp.h>
#include <troupe/time.hpp>

namespace troupe::virtual_actors {

/// See `Suspect` in idl/troupe/stored.capnp.
struct suspect {
  /// After this time, quarantined work may run once more, in case its handler has been fixed.
  static constexpr duration quarantine_time = 10min;
  bool is_idle() const { return phase == stored::Actor::Suspect::Phase::IDLE; }
  std::uint64_t expires_at() const { return updated_at + to_micros(24h); }

  std::string work;
  stored::Actor::Suspect::Phase phase{};
  std::uint32_t deaths = 0, strikes = 0, limit = 0;
  std::uint64_t updated_at = 0;
  std::shared_ptr<const std::uint32_t> permit{};  // only in memory; see `suspect_limiter`
};

}  // namespace troupe::virtual_actors
