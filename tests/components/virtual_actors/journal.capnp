@0xe4b7a2c95f1d3068;
# Two versions of an actor's state, for state_test.cpp.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("journals");

struct Journal {
  entries @0 :List(Entry);
}

struct Entry {
  name @0 :Text;
}

struct LaterJournal {
  entries @0 :List(LaterEntry);
  limit @1 :UInt64 = 7;
  note @2 :Text;
}

struct LaterEntry {
  name @0 :Text;
  amount @1 :UInt32;
  unit @2 :Text;
}
