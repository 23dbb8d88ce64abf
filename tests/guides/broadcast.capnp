@0xd3f1a7c2958be041;
# The schema for framework/docs/guides/broadcast.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::broadcast");

interface Cache $Troupe.service("store.Cache") {
  invalidate @0 (key :Text) -> (removed :UInt32, tenant :Text) $Troupe.idempotency(idempotent);
}

interface Editor $Troupe.service("store.Editor") {
  edit @0 (key :Text) -> (removed :UInt32);
}

interface Counter $Troupe.service("store.Counter") $Troupe.virtualActor {
  increment @0 (key :Text $Troupe.affinityKey) -> ();
}
