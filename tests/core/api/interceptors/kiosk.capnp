@0xf5aea809e968777b;
# The services for the interceptor tests. kiosk.hpp implements them.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("kiosk");

interface Kiosk $Troupe.service("kiosk.Kiosk") $Troupe.timeout("2s") {
  ask @0 (text :Text) -> (text :Text);
  # Echoes `text`. "fail", "throw", "restart" and "slow" select other behavior. "token" returns that metadata.
  ticks @1 (to :UInt64, after :UInt64 $Troupe.resumeAfter) -> (ticks :Troupe.Stream(Tick))
      $Troupe.idempotency(readOnly);
  # Sends one item per second. Fails instead of sending item 13.
  count @2 (words :Troupe.Stream(Text)) -> (count :UInt32);
}

struct Tick {
  value @0 :UInt64 $Troupe.position;
}
