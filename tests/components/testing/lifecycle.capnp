@0xe81c5b7a92d4f306;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("lifecycle");

interface Worker $Troupe.service("life.Worker") $Troupe.timeout("20s") {
  work @0 (millis :UInt32) -> ();
}
