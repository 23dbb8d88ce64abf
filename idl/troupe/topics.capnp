@0xe58c2b7a41d96f03;
# Publish and subscribe. Each topic is a virtual actor with a log of its retained messages. Nodes host the
# service with `troupe::host_topics`. See framework/docs/guides/topics.md.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::topics");

interface Topic $Troupe.service("troupe.Topic") $Troupe.virtualActor $Troupe.timeout("15s") $Troupe.allow("node:*") {
  publish @0 (topic :Text $Troupe.affinityKey, text :Text, data :Data = "", typeId :UInt64 = 0)
      -> (position :UInt64);
  # Appends a message, which may have text, binary data or both. If `typeId` is set, `data` is a Cap'n Proto message
  # whose root is the struct with that id. Fails with INVALID_ARGUMENT if the message alone exceeds the topic's size
  # limit, and with FAILED_PRECONDITION if the topic's first message had another `typeId`, or if the host does not
  # know the type.

  subscribe @1 (topic :Text $Troupe.affinityKey, after :UInt64 = 0 $Troupe.resumeAfter, fromOldest :Bool = false)
      -> (messages :Troupe.Stream(Message)) $Troupe.idempotency(readOnly);
  # Streams the messages that follow the position `after`. Fails with OUT_OF_RANGE as soon as the next message is no
  # longer retained.
  #
  # If `after` is 0, the first item is a start marker. It is followed by the messages that are published from then on,
  # or, if `fromOldest` is set, by all retained messages too. The header "start-position" has the marker's position.

  struct State {
    createdMicros @0 :UInt64;
    # When the topic was created. All positions are higher.
    lastPosition @1 :UInt64;
    # The position of the last message, whether or not it is still retained, or `createdMicros` if there was none.
    typeId @2 :UInt64;
    messages @3 :Troupe.StateLog(RetainedMessage);
  }
}

struct Message {
  position @0 :UInt64 $Troupe.position;
  # Positions increase, but are not consecutive. They follow the clock in microseconds, so a topic does not repeat a
  # position after it has been deleted or its store has lost data.
  text @1 :Text;
  data @2 :Data;
  publishedMicros @3 :UInt64;
  # When the message was published, in microseconds since the Unix epoch.
  isStart @4 :Bool;
  # True for the start marker, which is not a published message. It only has a position from which to resume.
  typeId @5 :UInt64;
}

struct RetainedMessage {
  message @0 :Message;
  previousPosition @1 :UInt64;
  # The position of the message before it, or the topic's `createdMicros` if there was none.
}
