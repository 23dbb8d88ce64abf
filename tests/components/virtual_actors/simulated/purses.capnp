@0xc41f7a96e2d5083b;
# Releases of one actor, with two migrations. migration_test.cpp hosts them under the same service name.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("purses");

interface Purse $Troupe.service("purses.Purse") $Troupe.virtualActor $Troupe.timeout("1m") {
  add @0 (owner :Text $Troupe.affinityKey, pocket :Text, cents :Int64, padding :UInt32) -> (total :Int64);
  # Adds to both the total and the pocket. A negative amount deletes the actor.
  sum @1 (owner :Text $Troupe.affinityKey) -> (cents :Int64) $Troupe.idempotency(readOnly);
  # The sum of the pockets.
}

struct Pocket { cents @0 :Int64; mills @1 :Int64; micros @2 :Int64; padding @3 :Text; }
struct Ledger { main @0 :Pocket; others @1 :List(Pocket); notes @2 :List(Text); }

interface Cents extends(Purse) $Troupe.service("purses.Cents") $Troupe.virtualActor {
  struct State { cents @0 :Int64; pockets @1 :Troupe.StateMap(Text, Pocket); }
}

interface Mills extends(Purse) $Troupe.service("purses.Mills") $Troupe.virtualActor {
  struct State $Troupe.version(1) { cents @0 :Int64; pockets @1 :Troupe.StateMap(Text, Pocket); mills @2 :Int64; }
}

interface Micros extends(Purse) $Troupe.service("purses.Micros") $Troupe.virtualActor {
  struct State $Troupe.version(2) {
    cents @0 :Int64; pockets @1 :Troupe.StateMap(Text, Pocket); mills @2 :Int64; micros @3 :Int64;
  }
}

interface OnlyMicros extends(Purse) $Troupe.service("purses.OnlyMicros") $Troupe.virtualActor {
  struct State $Troupe.version(2) $Troupe.minVersion(2) {
    cents @0 :Int64; pockets @1 :Troupe.StateMap(Text, Pocket); mills @2 :Int64; micros @3 :Int64;
  }
}
