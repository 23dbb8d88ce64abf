@0xd3a94c17be52f6a1;
# A service that reveals which event loop handles a call.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("loops");

interface Probe $Troupe.service("loops.Probe") $Troupe.timeout("30s") $Troupe.idempotency(readOnly) {
  locate @0 () -> (loop :Int32);
  # Returns the index of the handler's event loop, or -1 if it runs on another thread.
  hold @1 (padding :Data) -> ();
  # Responds once the test releases it.
  crash @2 () -> ();
  # Restarts the instance.
  relay @3 (service :Text) -> (loop :Int32);
  # Calls `locate` of another service.
  count @4 (items :UInt32) -> (numbers :Troupe.Stream(Data));
}
