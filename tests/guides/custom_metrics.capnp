@0xd3b8a1f47c5e9026;
# The services that framework/docs/guides/custom-metrics.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::custom_metrics");

interface Orders $Troupe.service("shop.Orders") {
  place @0 (country :Text, cents :UInt32) -> ();
  cancel @1 () -> ();
}

interface Pricing $Troupe.service("shop.Pricing") $Troupe.idempotency(readOnly) {
  quote @0 (currency :Text, cents :UInt32) -> (amount :Float64);
  rate @1 (currency :Text) -> (rate :Float64);
  watch @2 () -> (currencies :Troupe.Stream(Text));
}
