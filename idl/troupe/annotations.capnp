@0xb90ac5ad5f11e7be;
# What an interface's author can say about it. Import it as
#
#   using Troupe = import "/troupe/annotations.capnp";
#
# Everything here is optional but `service`: without that annotation an interface is not callable
# through Troupe, and the generator leaves it alone.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::annotations");

annotation service @0xd9eb6aa6f10dbf6b (interface) :Text;
# The name under which replicas register and callers ask: 1 to 128 characters of A-Z a-z 0-9 . _ -, not
# beginning with . or -.

annotation policy @0xb5d3e9a1c7f40862 (interface) :Text;
# By which policy callers choose a replica of the service, where neither their options nor an order to the
# running node say otherwise: "consistent_hash". `capnpc-troupe` refuses a name that is none, and lists them.
# It is the service's own: heirs do not inherit it.

annotation virtualActor @0xe3f7a9c15b2d8064 (interface) :Void;
# The service is one object for each affinity key, on the one replica that owns the key, with a state that outlives it
# (framework/docs/virtual-actors.md). Every method has the key, of one type, and none has a stream or is hedged. In
# place of a `policy`, and as that the service's own.

annotation timeout @0xf4b1ac4fb6a3b2c1 (interface, method) :Text;
# How long a call may take in all, attempts included, where the caller gives no deadline: a number and
# a unit, "300ms", "1.5s". A method's goes before its interface's. Default 1s.

enum Idempotency {
  # May a call be repeated when it is not known whether it was executed?

  none @0;
  # No. A call whose answer was lost fails as UNAVAILABLE. This is the default.

  idempotent @1;
  # Yes: executing it twice has the effect of executing it once.

  readOnly @2;
  # Yes: it changes nothing.
}

annotation idempotency @0xa3b5c8f1d2e49607 (interface, method) :Idempotency;
# A method's goes before its interface's.

annotation affinityKey @0xc7e1f5a90b3d2846 (param, field) :Void;
# Calls with equal keys prefer the same replica. On a parameter of an integer, Bool, enum, Text or Data type;
# one a method. Where no parameter is marked, a marked field of a struct that is a parameter counts, the nearest
# and first one: `struct User { id @0 :Text $Troupe.affinityKey; }` makes it the key of `rename(user :User, ...)`.

annotation hedge @0x8f2d6b1e4c7a9503 (interface, method) :Bool;
# A second attempt starts, at another replica, when the first takes longer than 95 of 100 calls of the method
# do; the first answer wins, the other attempt is withdrawn. Only on idempotent or readOnly methods. At most
# one a call, for at most 2% of a caller's calls of the service, within its retry budget, and never while more
# than a quarter of the replicas are overloaded.

annotation hedgeOnStall @0x9c41e7d2b5a06f83 (interface, method) :Bool;
# Whether an attempt of an idempotent or readOnly method that has stalled (several times as slow as 99 of 100)
# gets a second one beside it, at another replica; true unless said. Say false where executing it costs more than
# waiting for it: a report over all orders, a call that waits long on purpose. An attempt that is lost, or whose
# replica has fallen silent, is repeated all the same.

enum Criticality {
  # Who is turned away first when a replica is overloaded.

  sheddable @0;
  normal @1;
  critical @2;
}

annotation criticality @0xe6a4d3c2b1f09785 (interface, method) :Criticality;
# A method's goes before its interface's. Where neither says, a call made in a handler is as critical as the
# call that the handler serves, and any other is normal. An overloaded replica runs more critical requests
# first and sheds less critical ones first.

enum CallCycle {
  # What becomes of a call that comes back to a service of which a handler waits for it, as a calls b and b calls a.

  admit @0;
  # It is let in however full the service is: whoever waits for it holds room there until it is answered.
  queue @1;
  # It is let in as any other, or refused.
  reject @2;
  # It is not made: FAILED_PRECONDITION at once, with the way that it took.
}

annotation onCallCycle @0xe90ad4131df3ef30 (interface, method) :CallCycle;
# A method's goes before its interface's. The default is `admit`. Whatever is said, no more than 32 handlers wait for one
# call. Of virtual actors it is about the service: a call that comes back to its own key always waits.

annotation allow @0xd1c8a57e3b9f2640 (interface, method) :Text;
# The principals that may call the method, separated by spaces: "node:cart-* client:web operator:* role:clerk anonymous".
# A method's annotation replaces that of the interface that declares it. An interface's annotation also covers the methods
# that it inherits, in addition to their own. Without an annotation, every caller is allowed. A matching rule in the node's
# option `allow` replaces all annotations. Without certificates, it restricts only callers that come through a gateway.

annotation secret @0xf2a6c48d19e7b053 (param, field, group, union, struct) :Void;
# It is in no recording (framework/docs/traffic.md): the node leaves it out, with all that is in it, and a replayed call has
# its default. On a parameter, a result or a field at any depth; on a struct, wherever that is used.

annotation position @0xbe80c9d9db3ad7e7 (field) :Void;
# Where in its stream an item stands: on a field of the items' struct, with `resumeAfter` on a parameter of the same
# type. A stream whose replica is lost, or drains, goes on from another one then, which is asked with the position of the
# last item that came: none is missing and none comes twice, as far as the service keeps its word.

annotation resumeAfter @0xd8b263f893015a2f (param) :Void;
# The stream begins behind the item of this position: `watch (topic :Text, after :UInt64 $Troupe.resumeAfter)`.

annotation streamIdleTimeout @0xa95e30c1f7d8b264 (interface, method) :Text;
# The longest time between two items of a stream of results, "30s", in whole seconds: one that says nothing for longer is
# lost, and goes on elsewhere where it can. Without it only the death of its replica ends a stream, however quiet it is.

interface Stream @0xdb8741535e6fd749 (Item) {}
# Many items in place of one value, each sent when it is there: `watch (topic :Text) -> (events :Troupe.Stream(Event))`.
# A result of the method itself, one a method, with other results beside it as the stream's head. An item is a struct,
# Text, Data or a list. The method's timeout bounds the time to the head, not that of the stream. Nobody implements
# this interface.
