@0xa7d20c58e1b94f36;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("feed");

interface Ticker $Troupe.service("feed.Ticker") $Troupe.idempotency(readOnly) {
  watch @0 (symbol :Text, after :UInt64 $Troupe.resumeAfter) -> (ticks :Troupe.Stream(Tick));
  # Streams the ticks that follow tick number `after`, ten per second. If `after` is 0, starts at the current tick.
  appraise @1 (symbol :Text, lots :Troupe.Stream(Lot)) -> (lots :UInt32, value :Float64);
  # Returns the number of lots and their total value. Each lot is priced at the time when the server reads it.
}

struct Tick {
  number @0 :UInt64 $Troupe.position;
  price @1 :Float64;
  from @2 :Text;
  # The name of the replica that sent this tick.
}

struct Lot {
  size @0 :UInt32;
}
