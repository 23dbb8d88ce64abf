@0xe2a122732717fda5;
# The storage format of virtual actors. Each row of the store holds one of these structs as a single segment without
# framing, which `capnp decode --flat` can read. Durations are in microseconds, and timestamps are in microseconds
# since the Unix epoch.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::stored");

struct Actor {
  # The row of one actor, identified by service name and actor key. The row is never deleted, because its version
  # fences off writes by previous owners.

  term @0 :UInt64;
  # The shard's term, which increases with each assignment to an owner, when the row was saved. A replica with a
  # lower term has lost the shard.
  savedAt @1 :UInt64;
  schemaId @2 :UInt64;
  # The Cap'n Proto id of the struct type of `state`.
  state @3 :AnyPointer;
  reminders @4 :List(Reminder);

  struct Reminder {
    name @0 :Text;
    due @1 :UInt64;
    period @2 :UInt64;
    # 0 for a reminder that fires only once.
    missedPolicy @3 :UInt8;
    # How to handle missed occurrences: 0 fires one of them, 1 fires all of them, and 2 skips them.
  }
}

struct Directory {
  # The shard directory of a service, which records the owner of each shard. It is stored under the name
  # "SERVICE/directory" with an empty key. See framework/docs/concepts/virtual-actors.md.

  replicas @0 :List(Replica);
  shards @1 :List(ShardAssignment);
  cluster @2 :Text;

  struct Replica {
    node @0 :UInt64;
    epoch @1 :UInt64;
    generation @2 :UInt64;
    # Distinguishes instances of the service that were started within the same process.
    name @3 :Text;
    weight @4 :UInt32;
    # 0 if the replica is leaving.
    lease @5 :UInt32;
    # How long the replica may serve its shards after it has read the directory.
  }

  struct ShardAssignment {
    owner @0 :UInt64;
    # A node id, or 0 if the shard is unassigned.
    previousOwner @1 :UInt64;
    term @2 :UInt64;
    # Increases each time that the shard is assigned.
    leaseRemaining @3 :UInt32;
    # How long a previous owner may still serve the shard after this row was written. 0 if it has released the shard.
  }
}
