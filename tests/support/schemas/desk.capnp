@0xb6f4d2a1c3e58790;
# Test interfaces that cover every kind of type that the JSON conversion must handle.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("desk");

enum Paper { plain @0; lined @1; }

struct Sheet {
  paper @0 :Paper;
  lines @1 :List(Text);
  at :group {
    row @2 :UInt16;
    column @3 :Int64;
  }
  union {
    blank @4 :Void;
    ink @5 :Float32;
  }
}

interface Drawer $Troupe.idempotency(readOnly) $Troupe.timeout("2s") {
  open @0 (key :Data $Troupe.affinityKey, gently :Bool) -> (sheets :List(Sheet));
}

interface Desk extends(Drawer) $Troupe.service("test.Desk") {
  put @0 (sheet :Sheet, owner :UInt64 $Troupe.affinityKey) -> () $Troupe.timeout("40ms");
  shut @1 () -> (count :UInt64) $Troupe.idempotency(idempotent);
}

struct Box {
  flag @0 :Bool;
  tiny @1 :Int8;
  count @2 :UInt32;
  big @3 :Int64;
  huge @4 :UInt64;
  ratio @5 :Float64;
  title @6 :Text;
  bytes @7 :Data;
  grid @8 :List(List(UInt16));
  papers @9 :List(Paper);
  sheets @10 :List(Sheet);
  inner @11 :Box;
  union {
    empty @12 :Void;
    weight @13 :UInt16;
    size :group {
      width @14 :UInt8;
      height @15 :UInt8;
    }
  }
  any @16 :AnyPointer;
}

interface Clerk $Troupe.service("test.Clerk") $Troupe.policy("consistent_hash") $Troupe.idempotency(readOnly) {
  serve @0 (customer :Text $Troupe.affinityKey) -> (by :Text);
  pack @1 (box :Box) -> (box :Box);
}

struct Wrapped(T) {
  content @0 :T;
  next @1 :Wrapped(T);
}

struct Parcel {
  union {
    nobody @0 :Void;
    back @1 :Customer;
  }
  to @2 :Customer;
}

struct Customer {
  street :group {
    house @0 :UInt16;
    town @1 :Text $Troupe.affinityKey;
  }
  likes @2 :Customer;
}

interface Packer $Troupe.service("test.Packer") {
  wrap @0 (sheet :Wrapped(Sheet), box :Wrapped(Box)) -> (both :List(Wrapped(Text)));
  send @1 (box :Wrapped(Customer), parcel :Parcel) -> (customer :Customer);
}

interface Post $Troupe.service("test.Post") $Troupe.idempotency(readOnly) {
  letters @0 (to :Text) -> (count :UInt32, letters :Troupe.Stream(Sheet));
  parcels @1 (after :Text $Troupe.resumeAfter) -> (parcels :Troupe.Stream(Crate));
}

struct Crate {
  weight @0 :UInt32;
  label @1 :Text $Troupe.position;
}
