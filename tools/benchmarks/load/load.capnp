@0xdee1b90ad764af90;
# What tools/bench load calls: a queue that the simulator has, too.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Queue $Troupe.service("bench.Queue") $Troupe.timeout("5s") {
  work @0 (micros :UInt32) -> ();
  # Waits for one of 8 workers, in turn, and keeps it for so long.

  echo @1 (text :Text) -> (text :Text) $Troupe.idempotency(readOnly);
}
