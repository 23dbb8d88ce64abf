@0xf3b8c2d65e1a9047;
# What the benchmark of graphs calls: services that ask each other, each with some work of its own.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Part $Troupe.service("bench.Part") $Troupe.timeout("500ms") $Troupe.idempotency(readOnly) {
  # One service of the graph, hosted under its own name.

  serve @0 () -> ();
  # Works, and asks the services that it was told of, one after the other.
}

interface Front $Troupe.service("bench.Front") $Troupe.timeout("500ms") $Troupe.idempotency(readOnly) {
  # What users ask.

  browse @0 () -> ();
  # Asks for a search.

  buy @1 () -> ();
  # Asks for the cart, then for the payment.
}
