@0xdeb9a887426982a4;
using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("bench");

interface Ordinary $Troupe.service("bench.Ordinary") $Troupe.timeout("20s") {
  get @0 (key :Int64) -> (value :UInt64, node :Text) $Troupe.idempotency(readOnly);
}

interface Stateless $Troupe.service("bench.Stateless") $Troupe.virtualActor $Troupe.timeout("20s") {
  get @0 (key :Int64 = 0 $Troupe.affinityKey) -> (value :UInt64, node :Text) $Troupe.idempotency(readOnly);
}

interface Wallet $Troupe.service("bench.Wallet") $Troupe.virtualActor $Troupe.timeout("60s") {
  pay @0 (name :Text $Troupe.affinityKey, payee :Text, hasKey :Bool) -> ();
  # Calls `receive` of the payee, with or without an idempotency key.
  receive @1 (name :Text $Troupe.affinityKey) -> ();
  receipts @2 (name :Text $Troupe.affinityKey) -> (count :UInt32) $Troupe.idempotency(readOnly);

  struct State {
    payments @0 :UInt32;
    receipts @1 :UInt32;
  }
}
