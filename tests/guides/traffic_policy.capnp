@0xb6e1f04c93a7d258;
# The service with which framework/docs/guides/traffic-policy.md is tested.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::traffic_policy");

interface Stock $Troupe.service("shop.Stock") {
  count @0 (delayMillis :UInt32) -> (servedBy :Text) $Troupe.idempotency(readOnly);
  take @1 ();
}
