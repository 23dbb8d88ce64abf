@0xd3a7c5e1f9b24086;
# A hand-written service that takes an imported struct, so its requests carry no layout.
using Troupe = import "/troupe/annotations.capnp";
using Proto = import "/troupe/protobuf.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("lab");

struct LogTime $Proto.name("lab.LogTime") {
  seconds @1 :Int64 $Proto.number(1);
  unknownFields @0 :Data $Proto.unknown;
}

interface Logbook $Troupe.service("lab.Logbook") {
  secondsOf @0 (time :LogTime) -> (seconds :Int64);
}
