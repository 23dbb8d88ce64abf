@0xd3f1a7c95b2e8046;
# The next version of tests/components/python/shelf.capnp, with a new field, enum value and method.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("shelf");

enum Condition { new @0; likeNew @1; worn @2; }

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
  color @13 :Text;
}

interface Shelf $Troupe.service("test.Shelf") $Troupe.idempotency(readOnly) $Troupe.timeout("20s") {
  echo @0 (item :Item) -> (item :Item);
  copy @1 Item -> Item;
  trace @2 () -> (id :Text, state :Text);
  version @3 () -> (number :UInt8);
}
