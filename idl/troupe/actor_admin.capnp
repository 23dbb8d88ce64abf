@0xc6f1a94be07d3528;
# The admin service for virtual actors and topics. A node hosts it if it hosts virtual actors. As with the service in
# admin.capnp, a caller must pin each call to a node, and durations are in microseconds.
#
# A method fails with NOT_FOUND unless this node hosts `service` as virtual actors. A `key` parameter is written as in
# JSON, but without quotes.

using Base = import "/troupe/admin.capnp";
using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::admin");
$Troupe.zeroCopyOnly;

interface ActorAdmin $Troupe.service("troupe.ActorAdmin") $Troupe.timeout("2s") {
  actors @0 (service :Text, limit :UInt8 = 5) -> (busiest :List(LiveActor), largest :List(LiveActor))
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(Base.operators);
  # Returns the busiest and the largest virtual actors that are active on this node, up to `limit` of each. Access is
  # restricted because actor keys may be personal data.

  locate @1 (service :Text, key :Text) -> (actor :ActorLocation)
      $Troupe.idempotency(readOnly) $Troupe.allow(Base.operators);
  # Returns the owner of a virtual actor and a summary of its row in the store. It does not activate the actor.

  inspect @2 (service :Text, key :Text) -> (json :Text) $Troupe.idempotency(readOnly) $Troupe.allow(Base.operators);
  # Returns the last saved state of a virtual actor, with the first 20 items of each map and the last 20 of each log.
  # Fails with NOT_FOUND if the actor has saved nothing.

  listActors @3 (service :Text, cursor :Data) -> (actors :List(StoredActor), cursor :Data)
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(Base.operators);
  # Returns one page of the virtual actors that the store holds for a service. Pass an empty `cursor` first, and then
  # the one from the previous response, until that is empty. Any page may be empty.

  listPending @4 (service :Text, key :Text, allKeys :Bool, deadOnly :Bool, cursor :Data)
      -> (items :List(PendingItem), cursor :Data)
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(Base.operators);
  # Returns one page of the reminders and undelivered messages of one actor, or of all actors. A message belongs to its
  # receiver. `cursor` works as in `listActors`.

  deactivateActor @5 (service :Text, key :Text) -> () $Troupe.timeout("90s") $Troupe.allow(Base.operators);
  # Runs a virtual actor's deactivation hook and removes it from memory. Does nothing if it is not in memory.
  #
  # This method and the next three wait for the actor's current turn, and do not activate the actor. They fail with
  # UNAVAILABLE unless this node is the owner that `locate` reports.

  deleteActor @6 (service :Text, key :Text) -> () $Troupe.timeout("90s") $Troupe.allow(Base.operators);
  # Deletes an actor's state, collections, reminders and dead letters, even if its row is damaged. Fails with NOT_FOUND
  # if the store holds nothing for the actor.

  cancelPending @7 (service :Text, key :Text, reminder :Text, message :UInt64) -> ()
      $Troupe.timeout("90s") $Troupe.allow(Base.operators);
  # Removes the undelivered message with the id `message`, or the reminder named `reminder` if `message` is 0. Fails
  # with NOT_FOUND if the actor has no such item.

  retryPending @8 (service :Text, key :Text, reminder :Text, message :UInt64) -> ()
      $Troupe.timeout("90s") $Troupe.allow(Base.operators);
  # Starts the next attempt of a reminder or message now. A dead letter starts again with no attempts. Fails like
  # `cancelPending`, and with FAILED_PRECONDITION if the item has had no attempt.

  topics @9 (limit :UInt8 = 50) -> (topics :List(TopicInfo), total :UInt64)
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(Base.operators);
  # Returns up to `limit` of the topics that are active on this node, and their `total` number. The topics with the
  # largest lag come first, and then those with the most subscribers. Fails with NOT_FOUND if this node hosts no topics.

  wakeActors @10 (service :Text, actors :List(Wakeup)) -> ();
  # Tells this node that the store has new messages for some of its virtual actors, so that it need not wait for its
  # next scan. Fails with PERMISSION_DENIED if the caller is authenticated as anything but a node.

  listItems @11 (service :Text, key :Text, collection :Text, cursor :Data) -> (items :List(Text), cursor :Data)
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s") $Troupe.allow(Base.operators);
  # Returns one page of a collection, with one JSON object for each item. `cursor` works as in `listActors`.

  storedSchemas @12 (service :Text) -> (schemas :List(StoredSchema))
      $Troupe.idempotency(readOnly) $Troupe.timeout("10s");
  # Returns the schemas of all data in the store that `service` uses.
}

struct StoredSchema {
  name @0 :Text;
  history @1 :Data;
  # The key and the bytes of a `SchemaHistory` in stored.capnp.
}

struct LiveActor {
  key @0 :Text;
  calls @1 :UInt64;
  # The number of calls since the actor was activated.
  bytes @2 :UInt64;
  # The size of the actor's row in the store.
}

struct ActorLocation {
  shard @0 :UInt32;
  owner @1 :Text;
  # The name of the node that owns the shard, or empty if there is none.
  previousOwner @2 :Text;
  # The name of the node that owned the shard before, or empty if there is none.
  sinceMicros @3 :UInt64;
  # The time since the shard was assigned to `owner`.
  live @4 :Bool;
  # True if the actor is active on the responding node.
  version @5 :UInt64;
  # The version of the actor's row, which grows with each save. 0 if it has no row.
  bytes @6 :UInt64;
  savedAgoMicros @7 :UInt64;
  busyMicros @8 :UInt64;
  # If `live` is true, how long the actor has been busy with its current call.
  queuedCalls @9 :UInt32;
  # If `live` is true, the number of calls that are waiting for the actor.
  error @10 :Text;
  # The reason that this node currently cannot serve its shards, or empty if it can.
  damage @11 :Text;
  # The reason that the actor's row cannot be loaded, or empty if it can.
}

struct StoredActor {
  key @0 :Text;
  bytes @1 :UInt64;
  savedAgoMicros @2 :UInt64;
  damage @3 :Text;
  # As in `ActorLocation`.
}

struct PendingItem {
  # A reminder of a virtual actor, or a message that the actor has not applied yet.

  key @0 :Text;
  reminder @1 :Text;
  # The name of the reminder, if `message` is 0.
  message @2 :UInt64;
  # The id of the message, or 0 for a reminder.
  target @3 :Text;
  # The method that a message calls, such as "bank.Account.credit".
  dueInMicros @4 :UInt64;
  # The time until the next attempt. It is 0 if that is due, and for a dead letter.
  attempts @5 :UInt32;
  dead @6 :Bool;
  lastError @7 :Text;
  sender @8 :Text;
  # The actor that sent a message, such as "bank.Account 'ann'".
  sequence @9 :UInt64;
  # A number that is higher for each later message of the same sender.
  committed @10 :Bool;
  # True if the handler of a message has committed changes, which another attempt would repeat.
}

struct TopicInfo {
  name @0 :Text;
  messages @1 :UInt32;
  # The number of retained messages.
  subscriberCount @2 :UInt32;
  subscribers @3 :List(Subscriber);
  # Up to 20 subscribers, those with the largest lag first.

  struct Subscriber {
    name @0 :Text;
    # The name of the subscribing node, or the principal of a gateway's client.
    lagMessages @1 :UInt32;
    # The number of retained messages that have not been sent to the subscriber. Messages that were sent but not read do
    # not count, and flow control allows up to 1 MiB of those.
    lagMicros @2 :UInt64;
    # The age of the oldest of those messages, or 0 if the subscriber has no lag.
  }
}

struct Wakeup {
  key @0 :Data;
  shard @1 :UInt32;
  due @2 :UInt64;
  # When a delayed message is due, in Unix microseconds, or 0 for a message in the inbox.
}
