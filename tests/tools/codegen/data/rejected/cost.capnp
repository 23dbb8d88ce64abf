@0xeb9086ff076ce3a1;
using Troupe = import "/troupe/annotations.capnp";

interface Reports $Troupe.service("data.Reports") {
  second @0 (rows :UInt32 $Troupe.cost(100), sql :Text $Troupe.cost(80)) -> ();
  flag @1 (all :Bool $Troupe.cost(1)) -> ();
  zero @2 (rows :UInt32 $Troupe.cost(0)) -> ();
}
