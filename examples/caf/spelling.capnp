@0xd3a7f1c85e92b460;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("spelling");

interface Dictionary $Troupe.service("spelling.Dictionary") $Troupe.timeout("2s") {
  check @0 (word :Text) -> (known :Bool) $Troupe.idempotency(readOnly);
}
