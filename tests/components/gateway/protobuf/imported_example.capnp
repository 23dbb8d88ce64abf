# Written by `troupe idl import` from example.proto
# You can add $Troupe and $Cxx annotations at the end of any declaration, and the next import keeps them.
@0xae01c1f873610d27;

using Cxx = import "/capnp/c++.capnp";
using Proto = import "/troupe/protobuf.capnp";
using Troupe = import "/troupe/annotations.capnp";

$Proto.name("example.proto");
$Cxx.namespace("shop");

interface Orders @0xfdf9eb22511d936f $Troupe.service("shop.Orders")
    $Proto.descriptors(embed "example.binpb") $Troupe.timeout("1m") {
  getOrder @0 Order -> Order $Proto.name("GetOrder") $Proto.idempotencyLevel $Troupe.idempotency(readOnly);
  # Looks up an order.
  sync @1 (requests :Troupe.Stream(Order)) -> (responses :Troupe.Stream(Order)) $Proto.name("Sync");
}

struct Order @0x8bf59ea6d325c2cd $Proto.name("shop.Order") {
  orderId @1 :UInt64 $Proto.number(1) $Proto.encoding("fixed");
  discount @3 :Troupe.Int32Value $Proto.number(5) $Proto.encoding("zigzag") $Troupe.optional;
  lines @2 :Troupe.Map(Text, State) $Proto.number(3);
  payment :union {
    unset @4 :Void;
    card @5 :Text $Proto.number(6);
    voucher @6 :UInt64 $Proto.number(7);
  }
  unknownFields @0 :Data $Proto.unknown;
}

struct State @0xa6f88364733f4411 $Proto.enum("shop.State") {
  enumNumber @0 :Int32;
  open @1 :Void $Proto.number(0);
  lost @2 :Void $Proto.number(-1);
}
