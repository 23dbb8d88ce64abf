@0xc8f1a7d35b9e2046;
using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("till");

interface Service $Troupe.service("shop.Till") $Troupe.expose(true) $Troupe.timeout("1s") {
  charge @0 (cents :Int64) -> (total :Int64);
  prices @1 (after :UInt64 $Troupe.resumeAfter) -> (prices :Troupe.Stream(Price)) $Troupe.idempotency(readOnly);
}

struct Price {
  position @0 :UInt64 $Troupe.position;
  cents @1 :Int64;
}
