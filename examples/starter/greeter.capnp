@0xe5b1c7d39a2f4861;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("api");

interface Greeter $Troupe.service("starter.Greeter") $Troupe.timeout("2s") {
  greet @0 (name :Text) -> (greeting :Text) $Troupe.idempotency(readOnly);
  # Says hello. It changes nothing, so a call whose replica is lost is repeated at another one.
}
