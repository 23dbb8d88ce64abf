@0xa1d43434c399d2cb;
using Troupe = import "/troupe/annotations.capnp";

interface Base $Troupe.virtualActor {
  ping @0 ();
}
interface Account extends(Base) $Troupe.service("bank.Account") $Troupe.virtualActor $Troupe.policy("by_load") {
  get @0 (name :Text $Troupe.affinityKey) $Troupe.idempotency(readOnly) $Troupe.hedge(true);
  find @1 (number :UInt64 $Troupe.affinityKey);
  watch @2 (name :Text $Troupe.affinityKey) -> (lines :Troupe.Stream(Text));
  upload @3 (name :Text $Troupe.affinityKey, lines :Troupe.Stream(Text));
  peek @4 (name :Text $Troupe.affinityKey) $Troupe.interleave;
}
interface Empty $Troupe.service("bank.Empty") $Troupe.virtualActor {}
interface Plain $Troupe.service("bank.Plain") {
  get @0 () $Troupe.idempotency(readOnly) $Troupe.interleave;
}
