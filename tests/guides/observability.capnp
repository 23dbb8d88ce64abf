@0x9ce1c43403a3676d;
# The service that framework/docs/guides/observability.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::observability");

interface Orders $Troupe.service("shop.Orders") {
  place @0 (item :Text) -> (traceparent :Text);
}
