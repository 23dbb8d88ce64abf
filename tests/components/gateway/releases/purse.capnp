@0xd94b6e20c7a1f358;
using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("purse");

interface Service $Troupe.service("shop.Purse") $Troupe.virtualActor $Troupe.timeout("5s") {
  give @0 (key :Text $Troupe.affinityKey, to :Text) -> ();
  # Sends a durable message that adds 100 cents.
  add @1 (key :Text $Troupe.affinityKey, cents :Int64) -> ();
  get @2 (key :Text $Troupe.affinityKey) -> (balance :Int64) $Troupe.idempotency(readOnly);

  struct State {
    balance @0 :Int64;
  }
}
