@0xc1f7e3a95d2b4086;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("push");

interface Match $Troupe.service("push.Match") $Troupe.virtualActor $Troupe.timeout("15s") {
  score @0 (match :Text $Troupe.affinityKey) -> ();
  watch @1 (match :Text $Troupe.affinityKey, after :UInt64 $Troupe.resumeAfter)
      -> (scores :Troupe.Stream(Score)) $Troupe.idempotency(readOnly);
  peek @2 (match :Text $Troupe.affinityKey) -> (goals :UInt64)
      $Troupe.idempotency(readOnly) $Troupe.interleave;

  review @3 (match :Text $Troupe.affinityKey) -> ();
  # Edits the state, waits for 5 seconds and fails.
  erase @4 (match :Text $Troupe.affinityKey) -> ();
  misuse @5 (match :Text $Troupe.affinityKey, spawn :Bool) -> () $Troupe.idempotency(readOnly) $Troupe.interleave;
  announce @6 (match :Text $Troupe.affinityKey) -> ();
  peekAtSelf @7 (match :Text $Troupe.affinityKey) -> ();
  relay @8 (match :Text $Troupe.affinityKey) -> () $Troupe.idempotency(readOnly) $Troupe.interleave;
  # Calls `peekAtSelf`, which needs the actor's turn.
  scoreAndPublish @9 (match :Text $Troupe.affinityKey, isOffside :Bool) -> ();
  # Counts a goal and publishes the score to the topic `match`. Then fails if `isOffside` is set.

  struct State {
    score @0 :Score;
  }
}

struct Score {
  goals @0 :UInt64 $Troupe.position;
}

struct Alert {
  text @0 :Text;
  level @1 :UInt8;
}

using Topics = import "/troupe/topics.capnp";

interface Inbox $Troupe.service("push.Inbox") $Troupe.expose(true) $Troupe.allow("user:*") $Troupe.timeout("15s") {
  watch @0 (after :UInt64 $Troupe.resumeAfter) -> (messages :Troupe.Stream(Topics.Message))
      $Troupe.idempotency(readOnly);
}
