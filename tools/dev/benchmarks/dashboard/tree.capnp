@0xd7b2c9e41f6a8053;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Tree $Troupe.service("bench.Tree") $Troupe.timeout("10s") $Troupe.idempotency(readOnly) {
  # Each method calls the same method of the service's children.

  get @0 () -> ();
  list @1 () -> ();
  search @2 () -> ();
}
