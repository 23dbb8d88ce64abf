@0xdee1b90ad764af90;
# Schema for `tools/dev/bench load`: a queue that the simulator can model exactly (see queue.toml).

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Queue $Troupe.service("bench.Queue") $Troupe.timeout("5s") {
  work @0 (micros :UInt32) -> ();
  # Waits in FIFO order for one of 8 workers, and occupies that worker for `micros` microseconds.

  echo @1 (text :Text) -> (text :Text) $Troupe.idempotency(readOnly);
}
