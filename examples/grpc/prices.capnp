@0xb92e47d05c1fa863;
# Matches prices.proto on the wire, so existing gRPC clients can call this service without new stubs.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("facade");  # The code that protoc generates uses the namespace `catalog`.

interface Prices $Troupe.service("catalog.Prices") $Troupe.expose(true) $Troupe.timeout("5s") {
  getPrice @0 (item :Text) -> (cents :Int64, currency :Text) $Troupe.idempotency(readOnly);
}
