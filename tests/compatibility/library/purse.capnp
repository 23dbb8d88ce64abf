@0xe9a27c5b18d4f063;
# An actor whose state has changed since unmigrated/purse.capnp.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("library");

interface Purse $Troupe.service("library.Purse") $Troupe.virtualActor $Troupe.timeout("30s") {
  addEuro @0 (owner :Text $Troupe.affinityKey) -> (cents :Int64);

  struct State $Troupe.version(1) {
    euros @0 :Int64;
    cents @1 :Int64;
  }
}
