@0xa1f0b7c35e92d468;
# A service that calls itself.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("ring");

interface Ring $Troupe.service("ring.Ring") $Troupe.timeout("20s") $Troupe.idempotency(readOnly) {
  go @0 (steps :UInt32) -> (chain :Text, ageMicros :Int64);
  # Calls itself `steps` times, and returns the call chain and its age as the innermost handler observed them.
  wait @1 (steps :UInt32) -> (chain :Text, ageMicros :Int64) $Troupe.onCallCycle(queue);
  once @2 (steps :UInt32) -> (chain :Text, ageMicros :Int64) $Troupe.onCallCycle(reject);
  change @3 (steps :UInt32) -> (chain :Text, ageMicros :Int64) $Troupe.idempotency(idempotent);
}
