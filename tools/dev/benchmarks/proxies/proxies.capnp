@0xd94b27e6a1c853f0;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("proxies");

interface Worker $Troupe.service("bench.Worker") {
  # Each method occupies one of the replica's slots for `micros[i]` microseconds, where i is the replica's index. If
  # that value is negative, the call fails instead.

  get @0 (micros :List(Int32)) -> () $Troupe.idempotency(readOnly);
  post @1 (micros :List(Int32)) -> ();
}
