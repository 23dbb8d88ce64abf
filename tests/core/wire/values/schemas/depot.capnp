@0xe7c1a94d20b3f604;
# A service with every kind of method, and two versions of one struct.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
using Sample = import "sample.capnp";
$Cxx.namespace("depot");

struct Item {
  name @0 :Text;
  count @1 :UInt32;
  size @2 :Size;
  union {
    loose @3 :Void;
    shelf @4 :UInt16;
  }

  enum Size { small @0; }
}

struct NewerItem {
  name @0 :Text;
  count @1 :UInt32;
  size @2 :Size;
  union {
    loose @3 :Void;
    shelf @4 :UInt16;
    courier @5 :Text;
  }
  weight @6 :Float64;
  tags @7 :List(Text);

  enum Size { small @0; large @1; }
}

struct Shortage { missing @0 :UInt32; }

interface Depot extends(Common.Named) $Troupe.service("depot.Depot") {
  take @0 (name :Text, count :UInt32 = 1) -> (item :Item, left :UInt32, error :Troupe.Error(Shortage));
  restock @1 Item -> Item;
  list @2 (prefix :Text) -> (total :UInt32, items :Troupe.Stream(Item));
  store @3 (items :Troupe.Stream(Item)) -> (names :List(Text));
  shout @4 (words :Troupe.Stream(Text)) -> (echoes :Troupe.Stream(Text));
}

interface Bulk $Troupe.service("depot.Bulk") $Troupe.timeout("10s") {
  hold @0 (values :List(Sample.Everything)) -> (count :UInt64);
  fetch @1 (count :UInt32) -> (values :List(Sample.Everything));
  upload @2 (batches :Troupe.Stream(List(Sample.Everything))) -> (count :UInt64);
  wrap @3 (tree :Sample.Tree) -> (trees :List(Sample.Tree));
}
