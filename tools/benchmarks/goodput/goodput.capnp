@0xe4a1c70d5b92f386;
# Schema of the goodput benchmark.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Busy $Troupe.service("bench.Busy") $Troupe.timeout("10s") {
  work @0 () -> ();
  # Blocks the service's actor for the time given by the server's --service-time option.
}
