@0xd3ff6026e05c6f8c;
# The schema for framework/docs/guides/stored-data.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::stored_data");

interface Wallet $Troupe.service("docs.Wallet") $Troupe.virtualActor {
  deposit @0 (owner :Text $Troupe.affinityKey, cents :Int64) -> (balance :Int64);

  struct State $Troupe.version(1) {
    euros @0 :Float64;  # replaced by cents in version 1
    cents @1 :Int64;
  }
}
