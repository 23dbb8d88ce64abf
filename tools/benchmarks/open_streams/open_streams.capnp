@0xb58c02d9e6f1473a;
# What the benchmark of open streams reads.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bench");

interface Source $Troupe.service("bench.Source") $Troupe.idempotency(readOnly) {
  watch @0 (floods :Bool, sleeps :Bool) -> (items :Troupe.Stream(Data));
  # One item, and then nothing; or as many as there is room for. Its handler waits by a timer, or by nothing.
}
