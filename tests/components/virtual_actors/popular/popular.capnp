@0xd3a41f7c52be9068;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("popular");

interface Room $Troupe.service("chat.Room") $Troupe.virtualActor $Troupe.timeout("15s") {
  join @0 (room :Text $Troupe.affinityKey, user :Text) -> ();
  members @1 (room :Text $Troupe.affinityKey, after :Text) -> (users :List(Text)) $Troupe.idempotency(readOnly);
  post @2 (room :Text $Troupe.affinityKey, user :Text, text :Text) -> (position :UInt64);
  follow @3 (room :Text $Troupe.affinityKey, after :UInt64 $Troupe.resumeAfter) -> (posts :Troupe.Stream(Post))
      $Troupe.idempotency(readOnly);

  struct State {
    memberCount @0 :UInt32;
    members @1 :Troupe.StateMap(Text, Member);
    posts @2 :Troupe.StateLog(Post) $Troupe.retention(maxItems = 100000, maxAge = "24h");
  }
}

struct Member {
  postCount @0 :UInt32;
}

struct Post {
  position @0 :UInt64 $Troupe.position;
  user @1 :Text;
  text @2 :Text;
}

interface Puppet $Troupe.service("popular.Puppet") $Troupe.virtualActor $Troupe.timeout("15s") {
  run @0 (key :Text $Troupe.affinityKey, step :Text, number :UInt64) -> (tally :Tally);
  # Counts the call, remembers `number`, and then runs the test's function for `step`, if there is one.
  read @1 (key :Text $Troupe.affinityKey) -> (tally :Tally) $Troupe.idempotency(readOnly);
  peek @2 (key :Text $Troupe.affinityKey) -> (tally :Tally) $Troupe.idempotency(readOnly) $Troupe.interleave;
  watch @3 (key :Text $Troupe.affinityKey) -> (first :Tally, tallies :Troupe.Stream(Tally))
      $Troupe.idempotency(readOnly);
  query @4 (key :Text $Troupe.affinityKey, step :Text, number :UInt64) -> () $Troupe.idempotency(readOnly);
  # Only runs the test's function for `step`.
  follow @5 (key :Text $Troupe.affinityKey, position :UInt64) -> (tallies :Troupe.Stream(Tally))
      $Troupe.idempotency(readOnly);
  countItems @6 (key :Text $Troupe.affinityKey) -> (count :UInt64) $Troupe.idempotency(readOnly) $Troupe.interleave;

  struct State {
    tally @0 :Tally;
    history @1 :Troupe.StateLog(Tally);
    items @2 :Troupe.StateMap(Troupe.UInt64Value, Tally);
    notes @3 :Troupe.StateMap(Troupe.Int32Value, Text);
    sizes @4 :Troupe.StateMap(Text, Troupe.UInt32Value);
  }
}

struct Tally {
  count @0 :UInt64;
  lastNumber @1 :UInt64;
}

interface Witness $Troupe.service("popular.Witness") $Troupe.timeout("1s") {
  see @0 (count :UInt64, lastNumber :UInt64) -> ();
  upload @1 (tallies :Troupe.Stream(Tally)) -> ();
}
