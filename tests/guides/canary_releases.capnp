@0xfd079bb265115f7c;
# The service that framework/docs/guides/canary-releases.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::canary_releases");

interface Search $Troupe.service("shop.Search") {
  find @0 (query :Text) -> (version :UInt32) $Troupe.idempotency(readOnly);
  watch @1 (after :UInt64 $Troupe.resumeAfter) -> (updates :Troupe.Stream(Update));
}

struct Update {
  number @0 :UInt64 $Troupe.position;
  version @1 :UInt32;
}
