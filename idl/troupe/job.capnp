@0xd3b1f0a6c27e9481;
# A singleton job, which is a virtual actor with a reminder. The job NAME is hosted as the service "troupe.job.NAME",
# and its key is NAME. See framework/docs/guides/singleton-job.md.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::job");

interface Job $Troupe.service("troupe.Job") $Troupe.virtualActor {
  status @0 (name :Text $Troupe.affinityKey) -> (state :State) $Troupe.idempotency(readOnly);
  # Returns the job's state. The call waits while a run is in progress.

  struct State {
    periodMicros @0 :UInt64;
    fencingToken @1 :UInt64;
    # The token of the latest run, which is also the number of runs that have started.
    lastSuccessMicros @2 :UInt64;
    # When a run last succeeded, in microseconds since the Unix epoch, or 0 if none has.
  }
}
