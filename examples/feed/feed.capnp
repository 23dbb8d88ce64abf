@0xa7d20c58e1b94f36;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("feed");

interface Ticker $Troupe.service("feed.Ticker") $Troupe.idempotency(readOnly) {
  watch @0 (symbol :Text, after :UInt64 $Troupe.resumeAfter) -> (ticks :Troupe.Stream(Tick));
  # The ticks behind that number as they come, ten a second; 0: from now on.
  appraise @1 (symbol :Text, lots :Troupe.Stream(Lot)) -> (lots :UInt32, value :Float64);
  # What all of them would bring, each at the price of the moment when it is read.
}

struct Tick {
  number @0 :UInt64 $Troupe.position;
  price @1 :Float64;
  from @2 :Text;
  # Which replica says so.
}

struct Lot {
  size @0 :UInt32;
}
