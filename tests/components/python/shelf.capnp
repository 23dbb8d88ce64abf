@0xd3f1a7c95b2e8046;
# The services that the tests of the Python client call, in addition to interop.Probe.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("shelf");

enum Condition { new @0; likeNew @1; }

struct Item {
  name @0 :Text;
  unitPrice @1 :UInt16 = 100;
  condition @2 :Condition;
  note @3 :Text $Troupe.optional;
  tags @4 :List(Text);
  stock @5 :Troupe.Map(Text, Troupe.Int8Value);
  from @6 :Item;
  code @7 :Text $Troupe.secret;
  weight @8 :Float32;
  photo @9 :Data;
  union {
    pickup @10 :Void;
    address @11 :Text;
    locker @12 :Void;
  }
}

interface Shelf $Troupe.service("test.Shelf") $Troupe.idempotency(readOnly) $Troupe.timeout("20s") {
  echo @0 (item :Item) -> (item :Item);
  copy @1 Item -> Item;
  trace @2 () -> (id :Text, state :Text);
}

interface Counter $Troupe.service("test.Counter") $Troupe.virtualActor $Troupe.timeout("20s") {
  struct State { total @0 :Int64; }

  add @0 (counterId :UInt32 $Troupe.affinityKey, amount :Int64) -> (total :Int64);
}
