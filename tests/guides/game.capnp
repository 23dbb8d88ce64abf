@0xb4ff76594a4c4725;
# The schema for game_test.cpp.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::game");

interface Room $Troupe.service("game.Room") $Troupe.virtualActor {
  join @0 (room :Text $Troupe.affinityKey, user :Text) -> ();
  leave @1 (room :Text $Troupe.affinityKey, user :Text) -> ();
  post @2 (room :Text $Troupe.affinityKey, text :Text) -> (position :UInt64) $Troupe.allow("user:*");
  follow @3 (room :Text $Troupe.affinityKey, after :UInt64 $Troupe.resumeAfter) -> (posts :Troupe.Stream(Post))
      $Troupe.idempotency(readOnly) $Troupe.allow("user:*");

  struct State {
    title @0 :Text;
    members @1 :Troupe.StateMap(Text, Member);
    posts @2 :Troupe.StateLog(Post) $Troupe.retention(maxItems = 100000, maxAge = "24h");
  }
}

struct Member {
  visits @0 :UInt32;
}

struct Post {
  position @0 :UInt64 $Troupe.position;
  text @1 :Text;
}

interface Leaderboard $Troupe.service("game.Leaderboard") $Troupe.virtualActor {
  award @0 (board :Text $Troupe.affinityKey, player :Text, points :UInt32) -> (rank :UInt64);
  total @1 (board :Text $Troupe.affinityKey) -> (points :UInt64) $Troupe.idempotency(readOnly);

  struct State {
    scores @0 :Troupe.StateMap(Text, Troupe.UInt64Value);  # by player
    ranking @1 :Troupe.StateMap(Text, Text);               # by score, and then by player
  }
}

interface Lobby $Troupe.service("game.Lobby") $Troupe.virtualActor {
  enter @0 (lobby :Text $Troupe.affinityKey, player :Text) -> ();
  watch @1 (lobby :Text $Troupe.affinityKey, after :UInt64 $Troupe.resumeAfter) -> (updates :Troupe.Stream(Presence))
      $Troupe.idempotency(readOnly);
}

struct Presence {
  number @0 :UInt64 $Troupe.position;
  online @1 :UInt64;
}
