@0xe1b9d5a3c7f24680;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("failover");

interface Work $Troupe.service("failover.Work") {
  read @0 (micros :UInt32) -> () $Troupe.idempotency(readOnly);
  put @1 (micros :UInt32) -> () $Troupe.idempotency(idempotent);
  add @2 (micros :UInt32, id :UInt32) -> ();
  hang @3 () -> () $Troupe.idempotency(readOnly);
}
