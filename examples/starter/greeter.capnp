@0xe5b1c7d39a2f4861;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("api");

interface Greeter $Troupe.service("starter.Greeter") $Troupe.timeout("2s") {
  greet @0 (name :Text) -> (greeting :Text) $Troupe.idempotency(readOnly);
  # Returns a greeting. The method is read-only, so if a replica fails, the call is retried on another one.
}
