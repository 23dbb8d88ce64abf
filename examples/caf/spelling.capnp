@0xd3a7f1c85e92b460;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("spelling");

interface Dictionary $Troupe.service("spelling.Dictionary") $Troupe.timeout("2s") {
  check @0 (word :Text) -> (known :Bool, from :Text) $Troupe.idempotency(readOnly);
  # Looks up a word. `from` is the name of the node that handled the call.

  crash @1 () -> ();
  # Kills the CAF actor of one replica, to show that it is restarted.
}
