@0xe872f199f26c4fe1;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::testing");

interface Shop $Troupe.service("docs.Shop") $Troupe.timeout("10s") {
  buy @0 () -> ();
  sold @1 () -> (count :UInt32) $Troupe.idempotency(readOnly);
}

interface Payment $Troupe.service("docs.Payment") {
  charge @0 () -> ();
}
