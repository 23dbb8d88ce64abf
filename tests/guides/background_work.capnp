@0xc4a7e2915b3d68f1;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::background_work");

interface Rates $Troupe.service("docs.Rates") {
  current @0 () -> (cents :UInt32) $Troupe.idempotency(readOnly);
  report @1 (quotes :UInt32) -> ();
}

interface Quotes $Troupe.service("docs.Quotes") {
  quote @0 () -> (cents :UInt32);
}
