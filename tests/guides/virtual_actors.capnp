@0xcf32401b6a9cc037;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::virtual_actors");

interface Counter $Troupe.service("docs.Counter") $Troupe.virtualActor $Troupe.timeout("10s") {
  add @0 (name :Text $Troupe.affinityKey, amount :Int64) -> (sum :Int64);
  get @1 (name :Text $Troupe.affinityKey) -> (sum :Int64) $Troupe.idempotency(readOnly);
  expire @2 (name :Text $Troupe.affinityKey, seconds :UInt32) -> ();
}

struct CounterState {
  sum @0 :Int64;
}
