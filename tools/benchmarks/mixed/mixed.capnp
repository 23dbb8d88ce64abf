@0xd3a1f6b2908c4e57;
# What the benchmark of mixed calls calls.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Worker $Troupe.service("bench.Worker") $Troupe.timeout("1s") {
  work @0 (micros :UInt32) -> ();
  # Keeps the service to itself for so long.

  poll @1 (millis :UInt32) -> () $Troupe.timeout("60s");
  # Awaits so long, and needs nobody meanwhile.

  behave @2 (declines :Bool) -> () $Troupe.idempotency(idempotent);
  # From now on; one replica's: callers pin it. One that declines answers `work` with FAILED_PRECONDITION at once.
}
