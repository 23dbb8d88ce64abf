@0xf3b8c2d65e1a9047;
# Schema of the call graph benchmark. Each service does some work of its own and calls other services.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Part $Troupe.service("bench.Part") $Troupe.timeout("500ms") $Troupe.idempotency(readOnly) {
  # A backend service of the graph. Each one is hosted under a different service name.

  serve @0 () -> ();
  # Does its own work and calls the services in the server's --downstream option, in sequence.
}

interface Front $Troupe.service("bench.Front") $Troupe.timeout("500ms") $Troupe.idempotency(readOnly) {
  # The entry point of the graph, which users call.

  browse @0 () -> ();
  # Calls the search service.

  buy @1 () -> ();
  # Calls the cart service and then the payment service.
}
