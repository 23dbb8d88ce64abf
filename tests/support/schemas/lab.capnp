@0xe6c1f2a05d7b4983;
# General-purpose test services. lab.hpp implements them.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("lab");

interface Bench $Troupe.service("lab.Bench") $Troupe.timeout("20s") {
  echo @0 (text :Text) -> (text :Text, node :Text) $Troupe.idempotency(readOnly);
  put @1 (item :Item) -> (pieces :UInt32) $Troupe.idempotency(idempotent);
  about @2 (key :Text) -> (facts :Facts) $Troupe.idempotency(readOnly);
  fail @3 (how :Text) -> (text :Text) $Troupe.idempotency(readOnly);
  hold @4 () -> (facts :Facts) $Troupe.idempotency(readOnly);
  # Responds when the test releases it or the call is cancelled.
  block @5 (millis :UInt32) -> () $Troupe.idempotency(readOnly);
  # Blocks the service's thread for `millis` ms. If `millis` is 0xffffffff, blocks until the test releases it.
  relay @6 (how :Text) -> (facts :Facts, text :Text) $Troupe.idempotency(readOnly);
  tally @7 (suspend :Bool) -> () $Troupe.idempotency(idempotent);
  charge @8 (amount :UInt32) -> (facts :Facts);
  # Like `hold`, but non-idempotent.
  walk @9 (tree :Tree) -> (depth :UInt32) $Troupe.idempotency(readOnly);
  missing @10 () -> () $Troupe.idempotency(readOnly);
  bulk @11 (bytes :UInt32, data :Data) -> (data :Data) $Troupe.idempotency(readOnly);
  minor @12 (how :Text) -> (facts :Facts) $Troupe.idempotency(readOnly) $Troupe.criticality(sheddable);
  major @13 (how :Text) -> (facts :Facts) $Troupe.idempotency(readOnly) $Troupe.criticality(critical);
  # `minor` and `major` differ only in criticality. If `how` makes them call `Aide`, they return the criticality of
  # that nested call.
  swift @14 () -> () $Troupe.idempotency(readOnly) $Troupe.hedge(true);
  # Responds immediately, except on the node that the test has marked as slow.
  mirror @15 (data :Data) -> (data :Data) $Troupe.idempotency(readOnly);
}

interface Aide $Troupe.service("lab.Aide") $Troupe.timeout("20s") {
  about @0 (millis :UInt32) -> (facts :Facts) $Troupe.idempotency(readOnly);
  urgent @1 () -> (facts :Facts) $Troupe.idempotency(readOnly) $Troupe.criticality(critical);
}

struct Item {
  name @0 :Text;
  pieces @1 :UInt32;
}

struct Tree {
  child @0 :Tree;
}

struct Facts {
  # The request context, as the handler observed it.
  node @0 :Text;
  callId @1 :Text;
  attempt @2 :UInt32;
  caller @3 :Text;
  trace @4 :Text;
  metadata @5 :Text;
  remainingMicros @6 :Int64;
  criticality @7 :Text;
  firstCaller @8 :Text;
}
