@0xb90ac5ad5f11e7be;
# Annotations that configure a Troupe service in its schema. Import them with
#
#   using Troupe = import "/troupe/annotations.capnp";
#
# Only `service` is required. The code generator ignores interfaces that do not have it.
#
# Many annotations can be placed on an interface or on a method. The interface's value is then the default for the
# methods that it declares, and a method's own value overrides it.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::annotations");
$zeroCopyOnly;

annotation service @0xd9eb6aa6f10dbf6b (interface) :Text;
# The service name, which replicas register and callers look up, for example "shop.Cart". It has 1 to 128 characters
# from A-Z a-z 0-9 . _ - and must not start with "." or "-".

annotation policy @0xb5d3e9a1c7f40862 (interface) :Text;
# The load-balancing policy that callers use for this service, for example "consistent_hash". A caller can override it
# in its options or at runtime. If the name is unknown, `capnpc-troupe` fails and lists the valid names. Interfaces
# that extend this one do not inherit the policy. See framework/docs/guides/load-balancing.md.

annotation virtualActor @0xe3f7a9c15b2d8064 (interface) :Void;
# Makes the service a virtual actor: there is one object per affinity key, it runs on the replica that owns the key,
# and its state is persistent. Every method must have an affinity key of the same type, and no method may take a stream
# or use hedging. This annotation replaces `policy`, and is not inherited.
#
# A struct named `State` inside the interface declares what each actor stores. See framework/docs/guides/virtual-actors.md.

annotation version @0xd47b2e91c6a3f058 (struct) :UInt32;
# The version of the meaning of a virtual actor's `State`, which is 0 by default. The hook `on_migrate` runs for each actor
# that a program with a lower version has changed last. Adding a field needs no new version.
# See framework/docs/guides/stored-data.md.

annotation minVersion @0xe3a95c07b18d46f2 (struct) :UInt32;
# The lowest `version` whose fields this program keeps valid, which is 0 by default. Once a replica with it has served,
# programs with a lower `version` are refused.

interface StateMap @0xa6f30d8c5e217b94 (Key, Value) {}
interface StateLog @0xf85c19e2b7d04a63 (Item) {}
# Marker types that declare a collection as a field of a virtual actor's `State`. They are never implemented. `Key` is
# Text or the wrapper of an integer. A number as a value needs its wrapper too. See framework/docs/guides/collections.md.
#
#   struct State { members @0 :Troupe.StateMap(Text, Member); posts @1 :Troupe.StateLog(Post); }

struct Retention {
  maxItems @0 :UInt64;
  maxBytes @1 :UInt64;
  maxAge @2 :Text = "0s";
}

annotation retention @0xc1e84a7f30d96b25 (field) :Retention;
# When a `StateLog` drops its oldest items, as in `$Troupe.retention(maxItems = 1000, maxAge = "24h")`. 0 means no limit.

annotation interleave @0xa7d04be1953c6f28 (method) :Void;
# Lets a `readOnly` method of a virtual actor run while a turn that can change the actor is suspended, instead of waiting
# for it. The handler is a `const` member function, and reads snapshots of the committed state. Methods that return a
# stream always run this way. See framework/docs/guides/actor-streams.md.

annotation timeout @0xf4b1ac4fb6a3b2c1 (interface, method) :Text;
# The timeout for the whole call, including retries, if the caller does not set one. The value is a number with a
# unit, such as "300ms" or "1.5s". The default is "1s", or "15s" for a virtual actor. See
# framework/docs/guides/timeouts.md.

enum Idempotency {
  # Determines whether a call may be retried if an earlier attempt might have been executed.

  none @0;
  # The call is not retried. If its response is lost, it fails with UNAVAILABLE. This is the default.

  idempotent @1;
  # The call may be retried, because executing it twice has the same effect as executing it once.

  readOnly @2;
  # The call may be retried, because it has no side effects.
}

annotation idempotency @0xa3b5c8f1d2e49607 (interface, method) :Idempotency;
# Declares whether a method is safe to execute more than once. See framework/docs/guides/retries.md.

annotation affinityKey @0xc7e1f5a90b3d2846 (param, field) :Void;
# Marks the parameter that is used for sticky routing: calls with equal keys prefer the same replica. The key must be
# an integer, Bool, enum, Text or Data, and a method can have only one.
#
# If no parameter is marked, the key is a marked field of a struct parameter. If there are several, the first of the
# least deeply nested ones is used. For example, `id` is the key of `rename(user :User, ...)` given
#
#   struct User { id @0 :Text $Troupe.affinityKey; }

annotation cost @0xb3e8d51c7a94f260 (param, field) :Float64;
# Marks the parameter that determines how much work a call is. The annotation's value is the amount that counts as one
# typical request. Load balancing and admission control then count work instead of requests.
#
#   generate @0 (prompt :Text, maxTokens :UInt32 $Troupe.cost(200)) -> (tokens :Troupe.Stream(Text));
#
# The amount is the value of a number, or the size of Text, Data or a list. A method can have one such parameter, which
# is found like an `affinityKey`. See framework/docs/guides/call-cost.md.

annotation hedge @0x8f2d6b1e4c7a9503 (interface, method) :Bool;
# Enables request hedging. If the first attempt takes longer than the method's 95th percentile latency, the caller
# sends a second attempt to another replica. It uses the first response and cancels the other attempt. The method must
# be `idempotent` or `readOnly`. The default is false.
#
# A call is hedged at most once. By default, a caller hedges at most 2% of its calls to a service. Hedges count against
# the retry budget, and stop while more than a quarter of the replicas are overloaded.

annotation hedgeOnStall @0x9c41e7d2b5a06f83 (interface, method) :Bool;
# Controls stall hedging for `idempotent` and `readOnly` methods. If an attempt takes several times the method's 99th
# percentile latency, the caller sends a second attempt to another replica. The default is true for a method that is
# `readOnly` or has `$Troupe.hedge(true)`, and otherwise false.
#
# Set it to false if a duplicate execution costs more than waiting, as for an expensive report. Set it to true for a
# write only if a late first attempt cannot undo a later call. In both cases, attempts that are lost, or whose replica
# becomes unresponsive, are retried.

annotation longPoll @0xd3a17c5e90b4f268 (interface, method) :Bool;
# Declares that the method spends most of its time waiting for an event, and uses no scarce resource meanwhile. Its
# calls then do not count toward a replica's load or latency, and are not hedged. The default is false: a call counts as
# load while its handler awaits anything, because it may be waiting in a database's queue.

enum Criticality {
  # The importance of a call for load shedding, from lowest to highest.

  sheddable @0;
  normal @1;
  critical @2;
}

annotation criticality @0xe6a4d3c2b1f09785 (interface, method) :Criticality;
# An overloaded replica runs more critical requests first and sheds less critical requests first. Without this
# annotation, a call made by a handler inherits the criticality of the request being handled, and any other call is
# `normal`. See framework/docs/guides/load-shedding.md.

enum CallCycle {
  # How to treat a call to a service that is already waiting for that call, as when A calls B and B calls A.

  admit @0;
  # The call is admitted even if the service is at its concurrency limit. The waiting handler holds a slot until the
  # call completes, so it might otherwise block its own call.
  queue @1;
  # The call goes through normal admission control, and may be rejected.
  reject @2;
  # The call is not sent. It fails immediately with FAILED_PRECONDITION, and the error shows the call chain.
}

annotation onCallCycle @0xe90ad4131df3ef30 (interface, method) :CallCycle;
# Selects how cyclic calls are treated. The default is `admit`. With any value, a call chain is limited to 32 handlers.
# For virtual actors, the annotation applies to the service as a whole; an awaited call that returns to the same key
# always fails with FAILED_PRECONDITION.

annotation allow @0xd1c8a57e3b9f2640 (interface, method) :Text;
# The principals that may call the method, separated by spaces, for example
# "node:cart-* client:web operator:* role:clerk anonymous". Without an annotation, every caller is allowed.
# "user:SUBJECT" and "claim:NAME=VALUE" match the call's end user, at any depth of a call chain.
#
# A method's annotation replaces that of the interface that declares it. An interface's annotation also covers the
# methods that it inherits, in addition to their own. The rules in the node's option `allow` restrict the method further,
# and only `allow_override` replaces annotations. In a cluster without certificates, only callers that come through a
# gateway are restricted, unless the annotation lists users or claims. See framework/docs/guides/security.md.

annotation expose @0xc4a97e52d08b61f3 (interface, method) :Bool;
# Whether external clients may call the method through a gateway. Without this annotation, a gateway exposes the method
# only if its option `gateway.expose` lists it. `false` hides the method even if that option lists it.
#
# An inherited method keeps the value from the interface that declares it, except that `false` on an interface also
# hides the methods that it inherits. See framework/docs/guides/public-api.md.

annotation http @0xd95c27e1b84a3f60 (method) :Text;
# Gives an exposed method its own route in gateways, like `google.api.http`: a verb, a path with parameters, and
# optionally `body=PARAMETER` and `response=RESULT`. Commas separate several routes. A body of type Data or
# Stream(Data) is passed on as it is. See framework/docs/guides/http-routes.md.
#
#   ticket @0 (order :Text) -> (csv :Data) $Troupe.http("GET /orders/{order}/ticket.csv");

annotation header @0xe8b14f6a2d97c035 (param, field) :Text;
# Fills a Text parameter from this request header, if the call arrives through one of the method's routes. On a result,
# the value must be "content-type", and the result is the content type of a response that is Data.

annotation secret @0xf2a6c48d19e7b053 (param, field, group, union, struct) :Void;
# Hides a field when its struct is formatted, logged or inspected. It can mark a parameter, a result, or a field at any depth. If
# it marks a struct, all fields of that struct are hidden. See framework/docs/guides/values.md.

annotation optional @0xa41c7e93d5b2f086 (param, field) :Void;
# Distinguishes an absent value from an empty one. The field is a `std::optional` in C++, is omitted or null in JSON, and
# has presence in Protocol Buffers. On the wire, an absent value is a null pointer.
#
# The type must be Text, Data, a list or a struct, without a default value. For a number or Bool, use its wrapper:
#
#   limit @0 :Troupe.UInt32Value $Troupe.optional;

annotation wrapper @0xb7d92f4a61c8e350 (struct) :Void;
# Marks a struct that only holds `value @0`, which is a number, a Bool or an enum without a default. C++, JSON and
# Protocol Buffers show the value instead of the struct. Cap'n Proto needs such a struct wherever it expects a pointer:
# for an optional value, and as a type argument. This file has wrappers for all types but your own enums.

annotation zeroCopyOnly @0xc9e5b1837a4d6f02 (file) :Void;
# Generates no value types for this file. Its Cap'n Proto classes then stay in the file's own namespace, as if
# `capnp compile -oc++` had generated them. Use it for a schema that existing Cap'n Proto code depends on. See
# framework/docs/guides/zero-copy.md.

annotation position @0xbe80c9d9db3ad7e7 (field) :Void;
# Marks the field of a stream item that holds the item's position in the stream. Together with `resumeAfter` on a
# parameter of the same type, it makes the stream resumable. If the replica fails or drains, the caller reopens the
# stream on another replica and passes the position of the last item that it received. No item is lost or duplicated,
# provided that the handler honors that parameter. See framework/docs/guides/streaming.md.

annotation resumeAfter @0xd8b263f893015a2f (param) :Void;
# Marks the parameter that holds the position to resume from. The handler must start with the item after that position.
#
#   watch @0 (topic :Text, after :UInt64 $Troupe.resumeAfter) -> (events :Troupe.Stream(Event));

annotation streamIdleTimeout @0xa95e30c1f7d8b264 (interface, method) :Text;
# The maximum time between two items of a response stream, in whole seconds, such as "30s". A stream that is idle for
# longer fails, or is resumed on another replica if it is resumable. By default, a stream may be idle indefinitely.

interface Stream @0xdb8741535e6fd749 (Item) {}
# A marker type that declares a stream of items. It is never implemented.
#
#   watch @0 (topic :Text) -> (events :Troupe.Stream(Event));
#
# A stream must be a direct result or parameter of a method, and a method can have one in each direction. An item is a
# struct, Text, Data or a list. The other results of the method are sent before the first item, as the head of the
# stream. The method's timeout limits the time until the head arrives, not the lifetime of the stream.
# See framework/docs/guides/streaming.md.

interface Error @0xc35d7a91e4b2f608 (Details) {}
# A marker type that declares a method's typed error: a struct that a handler can attach to a status code and message.
# It is never implemented.
#
#   book @0 (rider :Text) -> (driver :Text, error :Troupe.Error(BookingError));
#
# It must be a direct result of a method, and that result must be named `error`. `Details` is a non-generic struct.
# See framework/docs/guides/error-handling.md.

struct Map @0xe1a6c3f8492b7d15 (Key, Value) {
  # A map: `std::map` in C++, an object in JSON, and a `map` in Protocol Buffers. `Key` is Text, or the wrapper of an
  # integer or Bool. If several entries have the same key, the last one counts.
  #
  #   counts @0 :Troupe.Map(Text, Troupe.UInt64Value);

  entries @0 :List(Entry);
  struct Entry {
    key @0 :Key;
    value @1 :Value;
  }
}

struct BoolValue $wrapper { value @0 :Bool; }
struct Int8Value $wrapper { value @0 :Int8; }
struct Int16Value $wrapper { value @0 :Int16; }
struct Int32Value $wrapper { value @0 :Int32; }
struct Int64Value $wrapper { value @0 :Int64; }
struct UInt8Value $wrapper { value @0 :UInt8; }
struct UInt16Value $wrapper { value @0 :UInt16; }
struct UInt32Value $wrapper { value @0 :UInt32; }
struct UInt64Value $wrapper { value @0 :UInt64; }
struct Float32Value $wrapper { value @0 :Float32; }
struct Float64Value $wrapper { value @0 :Float64; }
