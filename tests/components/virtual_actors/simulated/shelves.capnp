@0xe5290ab4c7f1d638;
# Releases of one actor. catalog_test.cpp hosts them under the same service name.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("shelves");

struct Book { pages @0 :Int64; }
struct TextBook { pages @0 :Text; }

interface Original $Troupe.service("shelves.Original") $Troupe.virtualActor $Troupe.timeout("5s") {
  add @0 (shelf :Text $Troupe.affinityKey, pages :Int64) -> (total :Int64);
  struct State { total @0 :Int64; books @1 :Troupe.StateMap(Text, Book); }
}

interface Extended $Troupe.service("shelves.Extended") $Troupe.virtualActor $Troupe.timeout("5s") {
  add @0 (shelf :Text $Troupe.affinityKey, pages :Int64) -> (total :Int64);
  struct State { total @0 :Int64; volumes @1 :Troupe.StateMap(Text, Book); label @2 :Text; }
}

interface ChangedField $Troupe.service("shelves.ChangedField") $Troupe.virtualActor $Troupe.timeout("5s") {
  add @0 (shelf :Text $Troupe.affinityKey, pages :Int64) -> (total :Int64);
  struct State { total @0 :Float64; books @1 :Troupe.StateMap(Text, Book); }
}

interface ChangedItem $Troupe.service("shelves.ChangedItem") $Troupe.virtualActor $Troupe.timeout("5s") {
  add @0 (shelf :Text $Troupe.affinityKey, pages :Int64) -> (total :Int64);
  struct State { total @0 :Int64; books @1 :Troupe.StateMap(Text, TextBook); }
}
