@0xb6e1f30a94c7d258;
# A service whose handlers take a coin, wait for something, and put the coin back.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("coins");

interface Purse $Troupe.service("coins.Purse") {
  move @0 (key :Text, ticket :UInt64) -> ();
  moveInStream @1 (key :Text) -> (items :Troupe.Stream(Text));
  look @2 (key :Text) -> () $Troupe.idempotency(readOnly);
  poll @3 (key :Text) -> () $Troupe.longPoll(true);
}
