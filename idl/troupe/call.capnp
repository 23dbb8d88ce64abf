@0x940fe95dde5828b9;
# What travels on a link: one TCP connection from a calling node to a serving one.
#
# A link is a sequence of frames in each direction. A frame is an 8-byte header and one Cap'n Proto
# message in the standard stream framing (segment table, then segments), which is always a multiple of
# 8 bytes, so every message starts aligned and is read in place:
#
#   bytes 0..3   length of the message in 8-byte words, little-endian, without the header
#   bytes 4..7   0x54525031: "TRP1" read as a big-endian number, stored little-endian
#
# A long message may travel in chunks, so that short ones need not wait behind it (`Feature.chunks`). A chunk stands
# where a frame may stand:
#
#   bytes 0..3   length of what follows the header in 8-byte words, at most 8,703
#   bytes 4..7   0x54524331: "TRC1"
#   bytes 8..11  which message of this direction it belongs to
#   bytes 12..15 length of that whole message in words, the same in each of its chunks
#
# and then the next words of the message. At most 8 messages are under way at once in a direction. A chunk without
# words whose message has length 0 takes the message back: nothing more of it comes.
#
# The root of every message is a `Frame`. A receiver checks the length against its limit (64 MiB unless
# configured) before it allocates, reads with traversal and nesting limits, and closes the link on
# anything that does not fit. The side that connected sends `hello` first; the other answers `welcome`
# or `rejection`. After that the connecting side sends requests, cancels, credits, pings, load queries and a sync's
# messages; the accepting side sends replies, items, pongs, load answers, a sync's answers and one `goAway` before it
# stops. What not every release understands goes only over links whose two sides both named it (`Feature`).

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire::idl");

const protocolVersion :UInt16 = 2;
# Both sides must speak the same. A difference is refused with a text that names both. It is raised only where
# no feature can help: where an older release would misunderstand what every link carries.

enum Feature {
  # What a side may understand beyond the base of the protocol's version. `hello` and `welcome` name all that
  # their sender does; what both name is used on the link, and nothing else is. A number that the receiver does
  # not know is ignored. A number is never given to something else. framework/docs/wire-format.md has how to
  # add one.

  loadQueries @0;
  # `loadQuery` and `loadResponse`.

  redirects @1;
  # `Request.redirectThreshold` and `Failure.redirected`. On a link without it `redirectThreshold` is 0, and taken for 0.

  syncPings @2;
  # A sync's channel may begin with a ping (`SyncKind` of gossip.capnp) instead of a sync.

  chunks @3;
  # Requests and replies may come in chunks.

  streams @4;
  # `Reply.opensStream`, `item` and `credit`. Only beside `chunks`.

  impersonation @5;
  # `Request.onBehalfOf`. A gateway's calls are never sent without it, because the receiver would authorize the
  # gateway instead of its caller.
}

struct Frame {
  union {
    hello @0 :Hello;
    welcome @1 :Welcome;
    rejection @2 :Rejection;
    request @3 :Request;
    reply @4 :Reply;
    cancel @5 :UInt64;
    # The attemptId of a request whose answer nobody waits for any more. Advice: the reply may have left.
    ping @6 :UInt64;
    # Answered by `pong` with the same number, before anything queued behind it.
    pong @7 :UInt64;
    # Also sent without a ping, with the number 0, while the accepting side waits for memory and does not read.
    goAway @8 :Text;
    # The accepting side will stop: requests under way are finished, new ones go elsewhere. Says why.
    unused9 @9 :Data;
    # Not said, and not read.
    loadQuery @10 :LoadQuery;
    # How busy is it there? From the connecting side, which asks so of replicas that it has not called lately:
    # about one question for every two calls that it makes.
    loadResponse @11 :LoadResponse;
    # One for each `loadQuery`, at once, however long the service's own queue is.
    item @12 :Item;
    # Of a stream that a reply has opened.
    credit @13 :Credit;
    # From who reads it.
  }
}

struct Identity {
  node @0 :UInt64;
  epoch @1 :UInt64;
}

struct Hello {
  version @0 :UInt16;
  # Of another version than one's own nothing else is read.
  cluster @1 :Text;
  # A name. Nodes of different clusters refuse each other. Empty: whatever cluster is there, for who only looks on.
  from @2 :Identity;
  # Not 0.
  name @3 :Text;
  # At most 64 bytes.
  features @4 :List(Feature);
  # Absent, which is not the same as empty: loadQueries, redirects and syncPings. Releases of version 2 from before
  # there was this list speak those.
}

struct Welcome {
  # As in `Hello`.

  version @0 :UInt16;
  from @1 :Identity;
  name @2 :Text;
  features @3 :List(Feature);
  cluster @4 :Text;
  # For who came without a name. Empty of releases that did not say it.
}

struct Rejection {
  code @0 :UInt16;
  # gRPC's numbers, as everywhere.
  message @1 :Text;
}

struct Request {
  attemptId @0 :UInt64;
  # Unique on this link; comes back in the reply.
  callId @1 :UInt64;
  # The same in every attempt of one call: with the caller's identity it names the call in the cluster.
  interfaceId @2 :UInt64;
  method @3 :UInt16;
  # Cap'n Proto's id of the interface that declares the method, and the method's ordinal.
  attempt @4 :UInt8;
  # 1 for the first, and for the one after it where that bounced. A replica with too much to do turns later ones
  # away first.
  criticality @5 :UInt8 = 1;
  # As in annotations.capnp: 0 sheddable, 1 normal, 2 critical. Who is turned away first.
  remainingMicros @6 :UInt64;
  # Time left when it was sent: clocks differ, durations do not. More than 24 h counts as 24 h. Out of time is
  # dropped, not executed.
  service @7 :Text;
  trace @8 :Trace;
  metadata @9 :List(Entry);
  params @10 :AnyPointer;
  redirectThreshold @11 :UInt32;
  # With so many requests of the service under way there, or more, some of them waiting for their turn, it is not
  # let in but goes back at once (`Failure.redirected`): its caller knows of a replica that is the better one then.
  # 0: it is let in.
  sentMicros @12 :UInt32;
  # When it was sent, by the sender's own clock, modulo 2^32: how far apart two requests of a link are. A server
  # that was busy reads many at once, and knows by it how old each is. 0: the release does not tell.
  originIdentity @13 :Text;
  # Of a call that a handler makes: who began the chain of calls, "spiffe://shop/client/ann", as far as its node
  # knows. Counts from nodes, and not from clients.
  streamCredit @14 :UInt32;
  # What a stream of results begins with, in bytes (see `Credit`). 0: 256 KiB.
  chain @15 :Text;
  # The services whose handlers wait for this call, the outermost first, with blanks between: "shop.Front shop.Cart".
  chainAgeMicros @16 :UInt32;
  # How long ago the outermost call of the chain was made, when this left. More than 71 min counts as that.
  admitCycle @17 :Bool;
  # A handler of this very service waits for it, and the method lets it in however full the service is.
  originHash @18 :UInt16;
  # Whose the outermost call of the chain is, and of which method, as a number that others seldom have: a surge of some
  # is refused at their cost. 0: this is the outermost, and the replica takes a number for it.
  onBehalfOf @19 :Text;
  # The principal that a gateway has authenticated: "client:NAME", "operator:NAME" or "anonymous". The receiver checks
  # that the sender may impersonate it, and then applies its rules to this principal. Empty: the sender calls for itself.
  sheddingPriority @20 :UInt8;
  # The load shedding level, 1 to 255, that was assigned to a call from outside the cluster. 0: it follows from the trace id.
  # If the sender has a client or operator certificate, the receiver ignores this field, `chain`, `chainAgeMicros`, `admitCycle`
  # and `originHash`, and limits `criticality` to what the method declares.
}

struct Trace {
  # W3C trace context.
  high @0 :UInt64;
  low @1 :UInt64;
  span @2 :UInt64;
  flags @3 :UInt8;
}

struct Entry {
  key @0 :Text;
  value @1 :Text;
}

struct Reply {
  attemptId @0 :UInt64;
  load @1 :Load;
  union {
    results @2 :AnyPointer;
    failure @3 :Failure;
  }
  opensStream @4 :Bool;
  # The results are the head of a stream. Its items follow, in their order, and behind them another reply of the same
  # attempt: the stream's end, or why it broke. `cancel` ends it early. Of a method that only takes a stream the results
  # are in that last reply.
  streamCredit @5 :UInt32;
  # Where this opens a stream: as `Request.streamCredit`, for what the caller sends.
}

struct Item {
  attemptId @0 :UInt64;
  # Of the request that has the stream. Its caller sends items, too, where the method takes some: behind the reply
  # that opens the stream.
  # 0: of the link's membership sync, which needs neither a request nor credit, nor the feature. Each item is a Data with
  # one message (`Sync` of gossip.capnp; sealed where gossip is). The connecting side begins, and each is answered before
  # the next. One sync a link.
  content @1 :AnyPointer;
  last @2 :Bool;
  # The caller sends no more: this is its word for that, and no item. What the service sends ends by a reply.
}

struct Credit {
  # A stream begins with the credit that its reader names: `Request.streamCredit` or `Reply.streamCredit`. Items cost
  # what their frames take, headers included, and may be sent as long as any credit is left: so one of any length
  # passes, and a slow reader costs a bounded amount.
  attemptId @0 :UInt64;
  bytes @1 :UInt32;
  # That its reader gives more: what it has read, and beyond that where it waits for its writer. More than 4 MiB are not
  # saved up.
}

struct Failure {
  code @0 :UInt16;
  executed @1 :Bool;
  # False: the request was refused before any of the service's code saw it, so it may go elsewhere.
  message @2 :Text;
  noRetry @3 :Bool;
  # Of a refusal for overload (RESOURCE_EXHAUSTED, not executed): this attempt was already a retry, so the
  # other replicas are probably just as busy. Of an executed request: its handler
  # passes on such an answer.
  redirected @4 :Bool;
  # Of a request that was not executed: it met as many others as its `redirectThreshold` says.
  abandoned @5 :Bool;
  # Of a request that was begun: its handler was ended before it said anything, as if the connection had been lost.
  # `executed` is set as well, for releases that do not know this.
  owner @6 :UInt64;
  # "Moved": of a request for a virtual actor that was not executed, the node whose key it is. It may be the one that
  # answers, in a moment. `redirected` is set as well.
}

struct LoadQuery {
  service @0 :Text;
  # One that the node does not serve, or that is being started, is not answered for: no load would read as an
  # idle replica. So an answer may never come, and nobody should wait for it.
}

struct LoadResponse {
  service @0 :Text;
  load @1 :Load;
}

struct Load {
  # How busy the service on this node was when the reply, or the answer to a query, was written.
  inFlight @0 :UInt32;
  # Requests of the service admitted and not yet answered; in a reply, the one that is answered included.
  workers @1 :UInt32;
  # How many it can execute at once.
  limit @2 :UInt32;
  # How many it admits of critical ones; of normal ones 90%, of sheddable ones 70%.
  queueMicros @3 :UInt32;
  # Time a request waited for its first turn, over about the last ten.
  serviceMicros @4 :UInt32;
  # Worker time of a request, over about the last twenty: its turns, without what its handler awaited between
  # them. Those whose turn it is count with what they have taken so far, so that a service that slows down or
  # hangs says so before they are answered.
  draining @5 :Bool;
  overloaded @6 :Bool;
  # It refuses, or is about to.
  connectionInFlight @7 :UInt32;
  # Of `inFlight`, those that came by this very link.
  serviceAgeMicros @8 :UInt32;
  # How old the evidence for `serviceMicros` is: an idle service learns nothing new.
  suspended @9 :UInt32;
  # Of `inFlight`, those that have begun and await something else than a worker.

  requestQueueMicros @10 :UInt32;
  requestExecutionMicros @11 :UInt32;
  requestSuspendedMicros @12 :UInt32;
  # Of the request that is answered: its wait for the first turn, its turns, and what its handler awaited between
  # them. Together the time that it spent there, so that the rest of its round trip was the way. All 0: it was not
  # executed, or the release does not tell.
}
