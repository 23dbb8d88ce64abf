@0x940fe95dde5828b9;
# The RPC wire protocol. It runs over one connection from a calling node (the client) to a serving node (the server).
# This file is the specification. For an overview, see framework/docs/internals/wire-format.md.
#
# Framing
#
# Each direction carries a sequence of frames. All integers are little-endian, and a word has 8 bytes. A frame is an
# 8-byte frame header followed by one message, which is a whole number of words and can therefore be read in place.
#
#   bytes 0..3   length of the message in words
#   bytes 4..7   0x54525031, which is "TRP1" read as a big-endian number
#
# A receiver checks the length against its limit (64 MiB by default) before it allocates memory. It closes the
# connection on a protocol violation.
#
# Messages
#
# A message has up to four parts, in this order:
#
#   header      fixed fields, which depend on the kind of the message
#   text        arbitrary bytes, padded with zeros to a whole word
#   extension   a Cap'n Proto message with the fields that most messages lack; present if flag 1 is set
#   payload     a Cap'n Proto message; present if any words remain
#
# Both Cap'n Proto messages use the standard stream framing (segment table, then segments). Every header starts with:
#
#   byte  0       kind
#   byte  1       length of the whole header in words. A receiver skips the words that it does not know, and reads
#                 those that are missing after byte 15 as zeros.
#   bytes 2..3    flags: 1 has an extension, 2 admit cycle, 4 opens a stream, 8 last item, 16 headers follow,
#                 32 background. Others are ignored.
#   bytes 4..7    length of the text in bytes
#   bytes 8..15   id
#
#   kind             id            rest of the header   text         extension          payload
#   0  hello                                                                            Hello
#   1  welcome                                                                          Welcome
#   2  rejection                                                                        Rejection
#   3  request       attempt       see "Requests"       call chain   RequestExtension   parameters
#   4  reply         attempt       see "Replies"        metrics      ReplyExtension     results
#   5  cancel        attempt
#   6  ping          any number
#   7  pong          the ping's
#   8  go_away                                          reason
#   9  load_query    any number    bytes 16..17: method service
#   10 load_response the query's   as in a reply        metrics
#   11 item          attempt                                         ReplyExtension     the item
#   12 credit        attempt       bytes 16..19: bytes of credit; bytes 20..23: 0
#   13 sync                                             see "Membership"
#
# Chunks
#
# To avoid head-of-line blocking, a large message may be split into chunks. After the handshake, a chunk can appear
# wherever a frame can. It starts with:
#
#   bytes 0..3    length of the chunk after byte 7, in words; at most 8,703
#   bytes 4..7    0x54524331 ("TRC1")
#   bytes 8..11   number of the message that the chunk belongs to, unique in this direction
#   bytes 12..15  total length of that message in words; the same in all of its chunks
#
# The next words of the message follow. At most 8 messages may be incomplete at a time in each direction. A chunk with
# no payload and a total length of 0 aborts its message.
#
# Message flow
#
# The client sends `hello` first, and the server responds with `welcome` or `rejection`. After this handshake, the
# client sends requests, cancellations, pings and load queries. The server sends replies, pongs, load responses, and
# one `go_away` before it stops. Both send stream items, credit and syncs. An optional part of the protocol is used only
# if both sides have announced its `Feature`.
#
# - `cancel` is best effort, because the reply may already have been sent.
# - The server responds to a `ping` before it handles later frames. It also sends unsolicited pongs, with the number 0,
#   while it has paused reading to limit its memory use.
# - After `go_away`, the server finishes the requests in flight, and the client sends new ones to other replicas.
# - The server responds to a `load_query` at once, without queuing it. It does not respond if it does not host the
#   service or the service is still starting, because an empty report would look like an idle replica.
#
# Requests
#
# A request is one attempt of a call. Its id is unique on the connection, and the reply carries the same id.
#
#   bytes 16..23  call id. It is the same in all attempts, and unique in the cluster together with the caller's identity.
#   bytes 24..31  service: the XXH3-64 hash of its name
#   bytes 32..39  the Cap'n Proto id of the interface that declares the method
#   bytes 40..47  microseconds until the deadline, so that clocks need not be synchronized. The server caps them at 24 h,
#                 and drops an expired request without executing it.
#   bytes 48..71  W3C trace context: the high and the low half of the trace id, and the span id
#   bytes 72..75  redirect threshold. If the service has at least this many requests in flight, not counting a burst
#                 that has just arrived, the server returns the request unexecuted. 0 disables the redirect.
#   bytes 76..79  initial flow-control credit of the response stream, in bytes. 0 means 256 KiB.
#   bytes 80..83  send time on the sender's clock, in microseconds modulo 2^32, or 0 if it is unknown. A busy server
#                 reads many requests at once, and estimates from these times how long each has waited.
#   bytes 84..87  chain age: microseconds since the outermost call of the chain started. It saturates at about 71 min.
#   bytes 88..89  the method's ordinal in its interface
#   bytes 90..91  origin: a hash of the caller and the method of the chain's outermost call, by which a server sheds a
#                 surge from one origin. The outermost call sends 0, and its server computes the hash.
#   byte  92      attempt number, starting at 1. Redirected attempts are not counted.
#   byte  93      the `Criticality` of annotations.capnp: 0 is sheddable, 1 is normal, 2 is critical
#   byte  94      shedding priority, 1 to 255, that was assigned to a call from outside the cluster. If it is 0, the
#                 server derives the priority from the trace id.
#   byte  95      W3C trace flags
#
# The call chain lists the services whose handlers are waiting for this call, outermost first and separated by spaces,
# for example "shop.Front shop.Cart". The flag "admit cycle" is set if the target service is in the chain and the method
# has `onCallCycle(admit)`. The server then admits the request even if the service is at its concurrency limit.
#
# With the flag "background", the call chain is empty. The text instead names, for metrics, the service whose durable
# message, reminder, timer or background task makes the call.
#
# If the sender has a client or operator certificate, the server ignores the chain, its age, these flags, the origin
# and the shedding priority, and caps the criticality at the value that the method declares.
#
# Replies
#
# A reply has results, or a `Failure` in its extension. Its header reports the load of the service when the reply was
# written. Each request counts with its cost (see `cost` in annotations.capnp), and the averages are divided by the
# average cost. Long polls do not count, nor do open streams without a cost. Times are in microseconds.
#
#   bytes 16..19  admitted requests that have not completed, including this one, as a 32-bit float
#   bytes 20..23  how many of those arrived on this connection, as a 32-bit float
#   bytes 24..27  how many handlers the service can execute in parallel
#   bytes 28..29  flags: 1 the service is shedding load or is about to, 2 the server is shutting down, 4 the called
#                 method waits long, 8 this request was shed because the queue cannot meet its deadlines
#   bytes 30..31  the server's number for the called method, or 0. The averages below are those of this method, and a
#                 `load_query` can name it.
#   bytes 32..35  average time until the handlers of recent requests started
#   bytes 36..39  average time from then until their responses
#   bytes 40..43  time since the last of those requests completed
#   bytes 44..47  average number of requests in flight just after they arrived, as a 32-bit float
#   bytes 48..59  the time that this request spent queued, executing and suspended; all 0 if it was not executed. The
#                 client subtracts their sum from the round-trip time to get the network latency.
#   bytes 60..63  if the reply opens a stream, the initial credit of the request stream, in bytes. 0 means 256 KiB.
#   bytes 64..67  like bytes 36..39, but over at least 20 requests however old they are; 0 until there were that many
#   bytes 68..71  how many of the requests in flight belong to methods that wait long, as a 32-bit float
#
# The text holds up to 8 load metrics. Each consists of one byte with the length of its name, the name, and its value as
# a 32-bit float. A receiver ignores values that are not finite.
#
# Streams
#
# A reply with the flag "opens a stream" carries the stream's head as its results. The items follow in order. A second
# reply with the same id ends the stream, either normally or with a failure. The client can end it early with `cancel`.
#
# The client may send items of a request stream after it has received the opening reply. An item with the flag "last
# item" has no payload, and ends the request stream. If the method has only a request stream, its results are in the
# second reply.
#
# The opening reply carries the stream's headers, unless it has the flag "headers follow". The server may then send them
# before the first item, in an item frame that has an extension and no payload, and consumes no credit. The second reply
# carries the trailers. It repeats the headers, which the client ignores if it already has them.
#
# Each item consumes the size of its frame, including the frame header, from the stream's credit. The writer may send an
# item as long as any credit remains. An item of any size can therefore be sent, but the backlog of a slow reader is
# bounded. The reader returns the bytes that it has consumed, and grants more if it has to wait for the writer. The
# writer accumulates at most 4 MiB of credit.
#
# Membership
#
# The text of a `sync` is one `Sync` of gossip.capnp. It is encrypted with the cluster key, if there is one, unless the
# client has presented a client or operator certificate. The client sends the first message, and the two sides then
# alternate. A connection carries at most one sync or subscription.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::wire::idl");

const protocolVersion :UInt16 = 1;
# Both sides must use the same version. Otherwise the handshake fails with an error that names both versions. Increase
# it only for a change that older releases would misinterpret and that cannot be negotiated as a `Feature`.

enum Feature {
  # Optional protocol extensions. `hello` and `welcome` list the features that their sender supports, and the
  # connection uses those that are in both lists. Unknown numbers are ignored, and a number is never reused. To add a
  # feature, see framework/docs/internals/wire-format.md.

  test @0;
  # Has no effect. It lets tests exercise the negotiation.
}

struct Identity {
  # Identifies one process instance of a node. Both fields are defined in gossip.capnp.
  node @0 :UInt64;
  epoch @1 :UInt64;
}

struct Hello {
  # The client's first message.

  version @0 :UInt16;
  # The sender's `protocolVersion`. If it differs from the receiver's, the receiver reads no other field.
  cluster @1 :Text;
  # The cluster name. Nodes of different clusters reject each other. A client that is not a member may leave it empty
  # to connect to any cluster.
  from @2 :Identity;
  # The sender. The node id must not be 0.
  name @3 :Text;
  # The sender's node name, at most 64 bytes.
  features @4 :List(Feature);
  # The features that the sender supports.
  maxMessageSize @5 :UInt64;
  # The largest message that the sender accepts, in bytes. 0 means 64 MiB, and any other value below 1,024 counts as
  # 1,024. The server replaces a larger response or stream item with an error, because the client would close the
  # connection.
  frameKinds @6 :UInt8;
  # The number of kinds of messages that the sender knows. Any value below 14 counts as 14. A message goes only to a peer
  # that knows its kind, because an unknown one closes the connection.
}

struct Welcome {
  # Accepts a `Hello`. The fields have the same meaning as in `Hello`, and describe the server.

  version @0 :UInt16;
  from @1 :Identity;
  name @2 :Text;
  features @3 :List(Feature);
  cluster @4 :Text;
  # Lets a client that sent no cluster name learn it.
  maxMessageSize @5 :UInt64;
  # The largest message that the server accepts, in bytes. The client fails a larger request without sending it,
  # because the server would close the connection.
  frameKinds @6 :UInt8;
}

struct Rejection {
  # Rejects a `Hello`.

  code @0 :UInt16;
  # A gRPC status code.
  message @1 :Text;
}

struct RequestExtension {
  metadata @0 :List(Entry);
  # A key may occur several times.
  originIdentity @1 :Text;
  # For a call made by a handler, the principal that started the call chain, such as "spiffe://shop/client/ann". The
  # server trusts this field only if the sender is a node, not a client.
  onBehalfOf @2 :Text;
  # The principal that a gateway has authenticated: "client:NAME", "operator:NAME", "anonymous", or "user:SUBJECT" with
  # the subject of `user`. The server checks that the sender may impersonate this principal, and then authorizes the
  # call as that principal. It is empty if the sender calls on its own behalf.
  user @3 :EndUser;
  # The end user of the whole call chain, if any. The server denies the request unless the sender may impersonate
  # "user:SUBJECT", which a sender with a client or operator certificate never may.
  deduplication @4 :Deduplication;
  # Set in calls to virtual actors. If the method is read-only, it is set only after a lost attempt, with `sequence` 0.
  waitingTurns @5 :List(WaitingTurn);
  # The turns of virtual actors that are waiting for this call, outermost first. An actor rejects a call that would
  # have to wait for one of them. The server ignores this field if the sender has a client or operator certificate.

  cost @6 :Float32;
  # The cost that the caller's code has stated, from 1/64 to 64, or 0 if it has stated none. The server ignores this
  # field if the sender has a client or operator certificate.

  layout @7 :Data;
  # Set in calls to methods that were imported from a .proto file. If it differs from the server's own layout, the server
  # finds the method by its signature, and converts the request and the response. All numbers are varints:
  #
  #   layout     the length and the bytes of the signature; the numbers of the request type and of the response type,
  #              which for a stream is that of its items; and then the types, which are numbered from 0
  #   signature  one byte, the sum of 1 for a request stream and 2 for a response stream; the method's `$Proto.name`
  #   type       the struct's data words, its pointers, the number of its fields, and the fields by ordinal
  #   field      its `$Proto.number`, or 0 if it holds the unknown fields; kind + 16 * flags; its Cap'n Proto offset; for
  #              a message, the number of its type; in a union, the offset and the value of the discriminant
  #   kind       0 bool, 1 int32, 2 uint32, 3 sint32, 4 fixed32, 5 int64, 6 sint64, 7 fixed64, 8 string, 9 bytes, 10 message
  #   flags      1 repeated, 2 has presence, 4 in a wrapper, 8 in a `Troupe.Map`, 16 in a union, 32 removed

  clientTimeoutMicros @8 :UInt64;
  # If not 0, the time until the deadline that a gateway's client has set for the whole call, including its streams. The
  # gateway enforces this deadline, and the server only reports it to the handler.
}

struct WaitingTurn {
  id @0 :UInt64;
  # A hash that identifies one run of a handler or hook. It is never 0.
  actor @1 :Text;
  # The actor's name for error messages, such as "bank.Account 'ann'".
  blocksHandoff @2 :Bool;
  # True for an `on_deactivate` hook that a handoff is waiting for.
}

struct Deduplication {
  # Identifies a call to a virtual actor, so that the actor can recognize a retry. The scheme is that of RIFL (Lee et
  # al., "Implementing Linearizability at Large Scale and Low Latency", SOSP 2015).

  router @0 :UInt64;
  # Identifies the caller's router. Unlike the caller's epoch, it never changes while a call is in flight.
  sequence @1 :UInt64;
  # The router's number for this call. It starts at 1, and increases with each call.
  oldestOpen @2 :UInt64;
  # The lowest `sequence` among the router's unfinished calls to this actor. The actor forgets the results of the
  # calls below it, and rejects their late attempts.
  lostAttempts @3 :UInt32;
  # The number of earlier attempts of this call whose outcome the router does not know.
  ageMicros @4 :UInt64;
  # The time since the call started. The actor rejects a retry if it may already have forgotten the call.

  delivery @5 :UInt64;
  # If not 0, the call delivers a durable message from the actor's inbox, and the fields above are unused. The owner of
  # the actor makes such a call to itself, and rejects one from any other process.
  senderNode @6 :Text;
  senderPrincipal @7 :Text;
  # For a delivery, the node that sent the message, and the principal of its certificate if it has one.

  firstSettled @8 :UInt64;
  endOfSettled @9 :UInt64;
  # The router's calls from `firstSettled` up to, but not including, `endOfSettled` have ended, and none of their
  # attempts was lost. No attempt of them can still arrive, so all actors may forget them.
  followsLoss @10 :Bool;
  # True if a lost attempt of an earlier call to this actor may still arrive. Only this call's `oldestOpen` rejects that
  # attempt, so the actor must not forget this call when it is settled.
}

struct EndUser {
  # At most 16 KiB, counting all text plus 32 bytes for each entry of `claims`.

  subject @0 :Text;
  # 1 to 255 bytes, without control characters.
  issuer @1 :Text;
  claims @2 :List(Entry);
  # A claim that is a list has one entry for each of its values.
}

struct Entry {
  key @0 :Text;
  value @1 :Text;
}

struct ReplyExtension {
  failure @0 :Failure;
  headers @1 :List(Entry);
  trailers @2 :List(Entry);
  # The response's metadata. A key consists of `a-z 0-9 - _ .`, and may occur several times. A value is printable ASCII,
  # unless its key ends in "-bin". Each list has at most 16 KiB, counting its text plus 32 bytes for each entry. The
  # client drops the entries that break these rules, or whose keys are reserved (framework/docs/guides/metadata.md).
}

enum Outcome {
  # How far a failed request got. A client treats any other value, and `unspecified`, as `lost`.

  unspecified @0;
  redirected @1;
  # Not executed, because the service's load had reached the redirect threshold or another node owns the virtual actor.
  rejected @2;
  # Not executed, for another reason.
  lost @3;
  # The handler started but was terminated before it responded, so its effects are unknown.
  responded @4;
  # The handler ran, and the error is its result.
}

struct Failure {
  code @0 :UInt16;
  # A gRPC status code.
  outcome @1 :Outcome;
  message @2 :Text;
  final @3 :Bool;
  # True if the client must not retry, whatever the outcome is. It is set if the request is denied, invalid or rate
  # limited, because every replica would or should respond in the same way. It is also set on a handler's error if one of
  # the handler's own calls has failed after a retry, so that retries do not multiply along a call chain.
  overloaded @4 :Bool;
  # Advises against a retry. A server sets it when it rejects a retry because of overload, since the other replicas are
  # probably overloaded too. It is also set if a handler propagates such a failure.
  publicMessage @5 :Bool;
  # True if the application wrote `message` for its caller, so that a gateway may show it to external clients.
  owner @6 :UInt64;
  # If a request for a virtual actor was redirected, the id of the node that owns the actor's key. This can be the
  # responding node itself, if it is about to take over the key.
  detailsType @7 :UInt64;
  # The Cap'n Proto id of the struct in `details`, or 0 if the failure has no details.
  details @8 :Data;
  # The method's typed error (`Troupe.Error` in annotations.capnp), as a separate message in the standard stream
  # framing. The receiver drops details that are malformed or larger than 64 KiB, and keeps the rest of the failure.
  retryAfterMicros @9 :UInt64;
  # If not 0, the request was not executed because the caller has exceeded its rate limit, and this is the time until
  # the server admits its next request. The client must not count it as overload or as a failure of the server.
}
