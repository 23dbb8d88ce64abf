@0xe47a2c90d1b65f38;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("payers");

interface Payer $Troupe.service("pay.Payer") $Troupe.virtualActor $Troupe.timeout("30s") {
  pay @0 (name :Text $Troupe.affinityKey, style :Text) -> (payments :UInt32);
  # Pays in the way that `style` names, and then waits for a second.
  payments @1 (name :Text $Troupe.affinityKey) -> (payments :UInt32) $Troupe.idempotency(readOnly);

  struct State {
    payments @0 :UInt32;
  }
}

interface Payee $Troupe.service("pay.Payee") $Troupe.virtualActor $Troupe.timeout("30s") {
  add @0 (name :Text $Troupe.affinityKey) -> ();
  touch @1 (name :Text $Troupe.affinityKey) -> () $Troupe.idempotency(idempotent);
  ping @2 (name :Text $Troupe.affinityKey) -> () $Troupe.idempotency(readOnly);
}

interface Till $Troupe.service("pay.Till") {
  add @0 () -> ();
}
