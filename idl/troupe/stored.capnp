@0xe2a122732717fda5;
# What virtual actors keep in a store: the bytes of each row are one of these structs, as a single segment without
# framing (`capnp decode --flat`). Times are microseconds, points in time since 1970.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::stored");

struct Actor {
  # The row of a service's name and a key. It is never deleted: its version fences former owners off.

  term @0 :UInt64;
  # Of its shard, when it was saved. A replica with an earlier one is no owner any more.
  savedAt @1 :UInt64;
  schemaId @2 :UInt64;
  # Cap'n Proto's id of the struct that `state` is.
  state @3 :AnyPointer;
  reminders @4 :List(Reminder);

  struct Reminder {
    name @0 :Text;
    due @1 :UInt64;
    period @2 :UInt64;
    # 0: once.
    missedPolicy @3 :UInt8;
    # Of those that were missed, 0: one fires; 1: each; 2: none.
  }
}

struct Directory {
  # The row of a service's name with "/directory" behind it, and the empty key. What it means stands in
  # framework/src/virtual_actors/sharding/directory.hpp.

  replicas @0 :List(Replica);
  shards @1 :List(ShardAssignment);
  cluster @2 :Text;

  struct Replica {
    node @0 :UInt64;
    epoch @1 :UInt64;
    generation @2 :UInt64;
    name @3 :Text;
    weight @4 :UInt32;
    lease @5 :UInt32;
  }

  struct ShardAssignment {
    owner @0 :UInt64;
    previousOwner @1 :UInt64;
    term @2 :UInt64;
    leaseRemaining @3 :UInt32;
  }
}
