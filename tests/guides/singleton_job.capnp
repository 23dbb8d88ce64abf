@0xdce71397713b511a;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::singleton_job");

interface Job $Troupe.service("docs.Job") $Troupe.virtualActor $Troupe.timeout("1m") {
  schedule @0 (job :Text $Troupe.affinityKey, periodSeconds :UInt32) -> () $Troupe.idempotency(idempotent);
}

struct JobState {
  periodSeconds @0 :UInt32;
  lastToken @1 :UInt64;
}

interface Billing $Troupe.service("docs.Billing") $Troupe.timeout("1m") {
  sendInvoices @0 (token :UInt64) -> ();
}
