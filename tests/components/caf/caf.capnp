@0xe8b25d07c4a1f936;
# The schema for framework/docs/guides/caf.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::caf_actors");

interface Calculator $Troupe.service("math.Calculator") $Troupe.timeout("10s") {
  add @0 (a :Int32, b :Int32) -> (sum :Int32);
  run @1 () -> ();  # runs a coroutine that the test provides
}
