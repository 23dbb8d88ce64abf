@0xf28080f20344c30e;
# The virtual actor of store_test.cpp. The fixtures contain these types, so only add to them.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("compatibility");

interface Account $Troupe.service("fixture.Account") $Troupe.virtualActor $Troupe.timeout("30s") {
  deposit @0 (account :Text $Troupe.affinityKey, payment :Payment) -> (cents :Int64);
  startWork @1 (account :Text $Troupe.affinityKey, topicPosition :UInt64) -> ();
  # Saves the position of a subscriber, sets a reminder, and sends two durable messages.
  read @2 (account :Text $Troupe.affinityKey)
      -> (cents :Int64, topicPosition :UInt64, history :List(Payment), byPayer :List(Payment))
      $Troupe.idempotency(readOnly);

  struct State {
    cents @0 :Int64;
    topicPosition @1 :UInt64;
    history @2 :Troupe.StateLog(Payment);
    byPayer @3 :Troupe.StateMap(Text, Payment);
  }
}

struct Payment {
  payer @0 :Text;
  cents @1 :Int64;
}
