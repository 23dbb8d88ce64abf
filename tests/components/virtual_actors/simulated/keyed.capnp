@0xd94b27c1e6a3f850;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("lifecycle");

interface Keyed $Troupe.service("life.Keyed") $Troupe.virtualActor {
  touch @0 (key :Text $Troupe.affinityKey) -> ();
}
