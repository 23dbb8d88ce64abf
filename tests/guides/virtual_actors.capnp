@0xcf32401b6a9cc037;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::virtual_actors");

interface Counter $Troupe.service("docs.Counter") $Troupe.virtualActor {
  add @0 (name :Text $Troupe.affinityKey, amount :Int64) -> (sum :Int64);
  get @1 (name :Text $Troupe.affinityKey) -> (sum :Int64) $Troupe.idempotency(readOnly);
  expire @2 (name :Text $Troupe.affinityKey, seconds :UInt32) -> ();

  struct State {
    sum @0 :Int64;
  }
}

interface Order $Troupe.service("docs.Order") $Troupe.virtualActor $Troupe.timeout("60s") {
  place @0 (order :Text $Troupe.affinityKey, counter :Text, delaySeconds :UInt32) -> ();
  charge @1 (order :Text $Troupe.affinityKey) -> ();
  decline @2 (order :Text $Troupe.affinityKey) -> ();
  remove @4 (order :Text $Troupe.affinityKey) -> ();
  placed @3 (order :Text $Troupe.affinityKey, mustEdit :Bool) -> (times :UInt32) $Troupe.idempotency(readOnly);

  struct State {
    timesPlaced @0 :UInt32;
    isCharging @1 :Bool;
  }
}

interface Website $Troupe.service("docs.Website") $Troupe.timeout("10s") {
  visit @0 () -> (visits :Int64);
}
