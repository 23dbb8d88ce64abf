@0xb58c02d9e6f1473a;
# Schema of the open streams benchmark.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Source $Troupe.service("bench.Source") $Troupe.idempotency(readOnly) {
  watch @0 (floods :Bool, sleeps :Bool) -> (items :Troupe.Stream(Data));
  # Sends one item and keeps the stream open. If `floods` is true, keeps sending as fast as flow control allows.
  # If `sleeps` is true, the idle handler waits on a timer; otherwise it is simply suspended.
}
