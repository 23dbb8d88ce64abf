@0xe80fcf6d898f07a2;
# The service that framework/docs/guides/load-shedding.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::load_shedding");

interface Store $Troupe.service("shop.Store") {
  pay @0 (cents :UInt64) -> () $Troupe.criticality(critical);
  search @1 (query :Text) -> ();
  recommend @2 (user :Text) -> () $Troupe.criticality(sheddable);
}
