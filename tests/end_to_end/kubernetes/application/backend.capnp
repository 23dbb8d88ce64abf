@0xd3a7c41e9b5f6082;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("api");

interface Shop $Troupe.service("demo.Shop") $Troupe.timeout("10s") {
  charge @0 (cents :UInt32) -> (charged :UInt32);
  # Is not idempotent, so no retry can hide a call that a shutdown has cut off.

  browse @1 (millis :UInt32) -> () $Troupe.idempotency(readOnly);
  # Responds after the given time.

  watch @2 (after :UInt32 $Troupe.resumeAfter) -> (ticks :Troupe.Stream(Tick)) $Troupe.idempotency(readOnly);
  # Counts up forever.
}

struct Tick {
  number @0 :UInt32 $Troupe.position;
}

interface Counter $Troupe.service("demo.Counter") $Troupe.virtualActor $Troupe.timeout("60s") {
  increment @0 (name :Text $Troupe.affinityKey) -> (count :UInt32);
  get @1 (name :Text $Troupe.affinityKey) -> (count :UInt32) $Troupe.idempotency(readOnly);

  struct State {
    count @0 :UInt32;
  }
}

interface Memory $Troupe.service("demo.Memory") $Troupe.timeout("60s") {
  exhaust @0 () -> ();
  # Allocates more memory than the container may use.
}
