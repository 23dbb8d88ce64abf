@0xa3d85e1c7b90f462;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bottleneck");

interface Work $Troupe.service("bottleneck.Work") {
  run @0 (micros :UInt32) -> ();
  relay @1 (path :Text) -> ();
  # Calls the services in `path` in turn, each from the handler of the one before. Each letter names a service.
  poll @2 () -> () $Troupe.longPoll(true);
  upload @3 (parts :Troupe.Stream(Data)) -> ();
  download @4 (bytes :UInt32) -> (parts :Troupe.Stream(Data));
  fetch @5 (bytes :UInt32) -> (data :Data);
  read @6 (micros :UInt32) -> () $Troupe.idempotency(readOnly);
}

interface Engine $Troupe.service("bottleneck.Engine") {
  generate @0 (count :UInt32, millis :UInt32) -> (tokens :Troupe.Stream(Text));
  ping @1 () -> ();
}
