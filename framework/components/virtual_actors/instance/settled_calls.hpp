// The calls that routers have reported as settled, which means that no attempt of them can still arrive. See
// `Deduplication` in idl/troupe/call.capnp.
//
// A report comes with a call to one actor, and lets all actors drop those calls from their logs. Forgetting a
// report is always safe: the calls then stay until they expire.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <troupe/time.hpp>

#include "base/rpc/acknowledgment.hpp"

namespace troupe::virtual_actors {

/// `caller` is as in `call_identity`. Reports may be untrusted, and affect only the caller that made them.
/// Not thread-safe.
class settled_calls {
 public:
  static constexpr std::size_t max_callers = 4096, max_ranges_per_caller = 16;

  void add(const std::string& caller, rpc::sequence_range range, time_point now);
  bool contains(const std::string& caller, std::uint64_t sequence) const;

 private:
  struct reports {
    std::map<std::uint64_t, std::uint64_t> ends;  // of the latest ranges, by their first number
    time_point updated{};
  };

  std::map<std::string, reports> callers_;
  time_point next_cleanup_{};
};

}  // namespace troupe::virtual_actors
