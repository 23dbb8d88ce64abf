@0xa7e305d8b19c64f2;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("kiosk");

interface Tally $Troupe.service("kiosk.Tally") $Troupe.virtualActor $Troupe.timeout("10s") {
  add @0 (name :Text $Troupe.affinityKey, millis :UInt32) -> (sum :UInt32);
  # Waits for `millis` ms, and then adds 1.
}
