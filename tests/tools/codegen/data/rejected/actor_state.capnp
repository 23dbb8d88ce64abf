@0xb5e07c3a91f4d268;
using Troupe = import "/troupe/annotations.capnp";

struct Outside $Troupe.version(1) {
  names @0 :Troupe.StateLog(Text);
  room @1 :Room.State;
}
interface Room $Troupe.service("chat.Room") $Troupe.virtualActor {
  get @0 (name :Text $Troupe.affinityKey) -> (state :State);

  struct State $Troupe.minVersion(1) {
    byBytes @0 :Troupe.StateMap(Data, Text);
    untyped @1 :Troupe.StateLog;
    state @2 :Troupe.StateLog(Text);
    members @3 :Troupe.StateMap(Text, Text) $Troupe.retention(maxItems = 5);
    posts @4 :Troupe.StateLog(Text) $Troupe.retention(maxAge = "soon");
    lists @5 :List(Troupe.StateLog(Text));
    union {
      none @6 :Void;
      some @7 :Troupe.StateLog(Text);
    }
  }
}
