@0xa7c690ddbf33dd62;
# The release before stored_data.capnp.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::stored_data::old");

interface Wallet $Troupe.service("docs.Wallet") $Troupe.virtualActor {
  deposit @0 (owner :Text $Troupe.affinityKey, cents :Int64) -> (balance :Int64);

  struct State {
    euros @0 :Float64;
  }
}
