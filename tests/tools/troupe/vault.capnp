@0xc83f5a1e96d2b740;
# An actor that stores structs of any type, as unknown fields.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("vault");

struct Item {}

interface Vault $Troupe.service("test.Vault") $Troupe.virtualActor $Troupe.timeout("5s") {
  put @0 (key :Text $Troupe.affinityKey, state :AnyPointer, item :AnyPointer) -> ();
  get @1 (key :Text $Troupe.affinityKey) -> (state :AnyPointer, item :AnyPointer) $Troupe.idempotency(readOnly);

  struct State { items @0 :Troupe.StateMap(Text, Item); }
}
