@0xd3a1c96be04f7a25;
# The service that framework/docs/guides/rate-limiting.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::rate_limiting");

interface Quotes $Troupe.service("shop.Quotes") {
  get @0 (item :Text) -> () $Troupe.idempotency(readOnly);
}
