@0xc47be1a95d30f268;
# The schema for framework/docs/guides/middleware.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::middleware");

interface Orders $Troupe.service("store.Orders") {
  place @0 (item :Text) -> (accepted :Bool);
}

interface Tokens $Troupe.service("store.Tokens") {
  issue @0 () -> (token :Text);
  verify @1 (token :Text) -> (valid :Bool) $Troupe.idempotency(readOnly);
}
