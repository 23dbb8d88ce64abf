@0xe2a122732717fda5;
# The storage format of virtual actors. Each row and most entries of the store hold one of these structs as a single
# segment without framing, which `capnp decode --flat` can read. framework/components/virtual_actors/records/entries.hpp lists the
# names of the entries. Durations are in microseconds, and timestamps are in microseconds since the Unix epoch.

using Cxx = import "/capnp/c++.capnp";
using Schema = import "/capnp/schema.capnp";
$Cxx.namespace("troupe::stored");

struct Actor {
  # The head row of one actor, identified by service name and actor key. The row is deleted once the actor has no state
  # and no entries, and all of its `calls` have expired.

  term @0 :UInt64;
  # The shard's term, which increases with each assignment to an owner, when the row was saved. A replica with a
  # lower term has lost the shard.
  savedAt @1 :UInt64;
  stateVersion @2 :UInt32;
  # The `$Troupe.version` whose fields are valid. A program with a lower version lowers it when it changes the actor.
  state @3 :AnyPointer;
  calls @4 :List(LoggedCall);
  # As many recent calls as fit into 1 KiB. The others are entries.
  callEntriesUntil @5 :UInt64;
  # After this time, no call without an idempotency key is in an entry.
  lastMessageNumber @6 :UInt64;
  expiresAt @7 :UInt64;
  # When the actor is deleted, or 0 if it does not expire.
  cleanupAt @8 :UInt64;
  # The due time of the cleanup entry, or 0 if there is none.
  heldSenders @9 :UInt32;
  # The number of senders whose messages wait behind one that has failed.
  mayHaveEntries @10 :Bool;
  # False if the actor has had no reminder, collection or dead letter since it was created or deleted.
  logs @11 :List(Log);
  suspects @12 :List(Suspect);
  isPurging @13 :Bool;
  # True if the actor has been deleted, and its reminders, collections and dead letters are still being removed.
  sweeps @14 :List(Sweep);

  struct Sweep {
    # A collection that has dropped many items at once.

    collection @0 :UInt16;
    generation @1 :UInt64;
    # How often the map has been cleared. It is part of the names of its items.
    hasGarbage @2 :Bool;
    # True while dropped items are still being removed.
  }

  struct Log {
    collection @0 :UInt16;
    first @1 :UInt64;
    end @2 :UInt64;
    segments @3 :List(Segment);

    struct Segment {
      # Consecutive items that are dropped together.

      end @0 :UInt64;
      bytes @1 :UInt64;
      expiresAt @2 :UInt64;
    }
  }

  struct Suspect {
    # A call, message, reminder or hook that may be crashing nodes.

    work @0 :Text;
    phase @1 :Phase;
    deaths @2 :UInt32;
    # The nodes that are known to have died while they ran it.
    strikes @3 :UInt32;
    # Those of them whose crash report named it, or that ran no other suspect.
    limit @4 :UInt32;
    # How many suspects could run at once during its last attempt, or 0 if there was no limit.
    updatedAt @5 :UInt64;

    enum Phase {
      idle @0;
      running @1;
      crashed @2;
    }
  }
}

struct LoggedCall {
  # A call whose retry must be recognized. See `Deduplication` in call.capnp.

  caller @0 :Data;
  # The ids of the node and its router (8 bytes each), the peer's principal, and a zero byte. If there is a key, a hash
  # of the request's credentials (8 bytes) may follow. Release 0.1.0 does not use the caller of such a call.
  sequence @1 :UInt64;
  oldestOpen @2 :UInt64;
  lostAttempts @3 :UInt32;
  keepUntil @4 :UInt64;
  outcome @5 :Outcome;
  results @6 :AnyPointer;
  idempotencyKey @7 :Data;
  # The original principal followed by the key that it sent, or empty if it sent none.
  fingerprint @8 :UInt64;
  # A hash of the method and the parameters, if there is a key.
  account @9 :UInt64;
  # A hash of the principal to which the entry is charged, or 0 if there is none.
  headers @10 :List(MessageCall.Entry);
  trailers @11 :List(MessageCall.Entry);
  # The metadata that the handler has added to its response.
  followsLoss @12 :Bool;

  enum Outcome {
    noEffect @0;
    partial @1;
    # The handler has committed changes but has not finished.
    completed @2;
  }
}

struct Caller {
  # Summarizes the calls of one router that are in entries.

  oldestOpen @0 :UInt64;
  highestSequence @1 :UInt64;
  keepUntil @2 :UInt64;
  account @3 :UInt64;
  bytes @4 :UInt64;
  # The amount that is charged to `account`.
  olderBytes @5 :UInt64;
  olderSequence @6 :UInt64;
  # `olderBytes` of `bytes` belong to calls up to this sequence number.
  window @7 :Data;
  # For the 512 numbers up to `highestSequence`, bit `sequence % 512` is set if that call has had an entry.
}

struct Reminder {
  due @0 :UInt64;
  period @1 :UInt64;
  # 0 for a reminder that fires only once.
  missedPolicy @2 :UInt8;
  # How to handle missed occurrences: 0 fires one of them, 1 fires all of them, and 2 skips them.
  payload @3 :Data;
  retry @4 :Retry;
  origin @5 :TracePosition;
  hasSetItself @6 :Bool;
  # True if its own previous firing has set it.
}

struct TracePosition {
  # The place in a trace at which a reminder was set or a message was sent. Absent if there was no trace.

  traceHigh @0 :UInt64;
  traceLow @1 :UInt64;
  flags @2 :UInt8;
  attemptSpan @3 :UInt64;
  parentSpan @4 :UInt64;
}

struct Message {
  # A durable message that its receiver has not applied yet.

  call @0 :MessageCall;
  sender @1 :UInt64;
  # A hash of the service and key of the sending actor.
  number @2 :UInt64;
  # Increases with each message of the sender, and follows the store's clock.
  holdsSender @3 :Bool;
  # True if the sender's later messages wait for this one.
  retry @4 :Retry;
}

struct Retry {
  attempts @0 :UInt32;
  # Does not include attempts that were lost with their node or their commit.
  failures @1 :UInt32;
  hasCommitted @2 :Bool;
  # True if the unfinished attempt has committed changes, so that it must not be repeated.
  notBefore @3 :UInt64;
  isDead @4 :Bool;
  lastError @5 :Text;
}

struct MessageCall {
  # The call that delivers a durable message.

  service @0 :Text;
  method @1 :Text;
  interfaceId @2 :UInt64;
  ordinal @3 :UInt16;
  affinity @4 :UInt64;
  # The hash of the receiver's key.
  params @5 :AnyPointer;
  timeout @6 :UInt64;
  # The time limit of one attempt.
  metadata @7 :List(Entry);
  userSubject @8 :Text;
  # Empty if the call has no end user.
  userIssuer @9 :Text;
  userClaims @10 :List(Entry);
  criticality @11 :UInt8;
  senderActor @12 :Text;
  # The sending actor's name for logs, such as "bank.Account 'ann'".
  senderNode @13 :Text;
  senderPrincipal @14 :Text;
  # The principal in the certificate of the sending node, such as "node:bank-1", or empty if it has none.
  origin @15 :TracePosition;

  struct Entry {
    key @0 :Text;
    value @1 :Text;
  }
}

struct Directory {
  # The shard directory of a service, which records the owner of each shard. It is stored under the name
  # "SERVICE/directory" with an empty key. See framework/docs/concepts/virtual-actors.md.

  replicas @0 :List(Replica);
  shards @1 :List(ShardAssignment);
  cluster @2 :Text;
  lastRollback @3 :UInt64;
  # Increases each time that a replica finds that the store has lost data. All replicas then drop their actors.
  minVersion @4 :UInt32;
  # The highest `$Troupe.minVersion` of any replica that has been listed. Replicas with a lower version cannot enroll.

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
    heartbeatSlot @6 :UInt32;
    # The key of the replica's row under the name "SERVICE/heartbeat". Only the version of that row has a meaning.
    unreachableFrom @7 :List(UInt64);
    # The node ids of the replicas that cannot connect to this one, although gossip reports it as alive.
    stateVersion @8 :UInt32;
    # The replica's `$Troupe.version`.
  }

  struct ShardAssignment {
    owner @0 :UInt64;
    # A node id, or 0 if the shard is unassigned.
    previousOwner @1 :UInt64;
    term @2 :UInt64;
    # Increases each time that the shard is assigned.
    leaseRemaining @3 :UInt32;
    # How long a previous owner may still serve the shard after this row was written. 0 if it has released the shard.
    requiredMethod @4 :UInt64;
    # If not 0, the shard belongs on a replica that has the method with this key; see `Service.methods` in gossip.capnp.
    settledTerm @5 :UInt64;
    # A commit of an owner with a lower term may still be on its way to the store.
    lastDeath @6 :UInt64;
    previousDeath @7 :UInt64;
    # When the last two owners that died were evicted, or 0.
  }
}

struct SchemaHistory {
  # The schemas of the programs that have used one service's data. It is stored, with the standard framing, under the
  # name "troupe/schema". The key is SERVICE, or SERVICE/TYPE_ID for one type of topic messages.

  interfaceId @0 :UInt64;
  fileId @1 :UInt64;
  # Both ids reveal a service that has been renamed. They are 0 if it has `hosting.actors.has_separate_data`.
  releases @2 :List(Release);
  # The last 16 distinct schemas, oldest first. Each can read the data of all earlier ones.
  minVersion @3 :UInt32;
  # A copy of `Directory.minVersion`, which survives a restore.

  struct Release {
    keyType @0 :Text;
    nodes @1 :List(Schema.Node);
    # The stored struct, if there is one, followed by all types that it uses.
  }
}
