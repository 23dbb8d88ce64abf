// What the interface's author declares about executing a method twice, or within itself, and what a replica
// advises about that.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::rpc {

/// `$Troupe.idempotency` in the IDL; the numbers travel on the wire. The default is `none`.
enum class idempotency : std::uint8_t {
  none = 0,        // never executed twice
  idempotent = 1,  // executing twice is as good as once
  read_only = 2,   // changes nothing
};

/// `$Troupe.hedge` in the IDL: may a second attempt start when the first is slower than usual? Only where the
/// method is idempotent or read-only.
enum class hedging : bool { off, on };

/// `$Troupe.hedgeOnStall` in the IDL: may a second attempt start when the first has stalled? Only where the
/// method is idempotent or read-only.
enum class stall_hedging : bool { off, on };

/// `$Troupe.onCallCycle` in the IDL: what becomes of a call that comes back to a service which waits for it.
enum class call_cycle : std::uint8_t {
  admit = 0,   // let in, however full the service is
  queue = 1,   // as any other
  reject = 2,  // not made
};

/// What a replica that refuses for overload advises. `do_not_retry`: it sees that the others are no better
/// off.
enum class retry_advice : bool { may_retry, do_not_retry };

/// As the IDL spells it: "readOnly".
std::string_view to_string(idempotency value);
std::string_view to_string(call_cycle value);

}  // namespace troupe::rpc
