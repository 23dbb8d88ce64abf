@0xd3a1f6b2908c4e57;
# Schema of the goodput and mixed workload benchmarks.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Worker $Troupe.service("bench.Worker") $Troupe.timeout("1s") {
  work @0 (micros :UInt32) -> ();
  # Blocks the service's actor for `micros` microseconds.

  poll @1 (millis :UInt32) -> () $Troupe.timeout("60s");
  # Waits for `millis` milliseconds without blocking the actor.

  behave @2 (declines :Bool) -> () $Troupe.idempotency(idempotent);
  # Turns failures on or off at the receiving replica; select it with `to_node`. If `declines` is true, the
  # replica responds to `work` immediately with FAILED_PRECONDITION.
}
