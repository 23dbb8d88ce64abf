@0xc1f0a7d25e9b3846;
# The example in framework/docs/reference/protobuf-mapping.md. The tests compare its mapping with example.proto.

using Troupe = import "/troupe/annotations.capnp";

interface Orders $Troupe.service("shop.Orders") {
  find @0 (orderId :Text) -> (order :Order, error :Troupe.Error(Missing)) $Troupe.idempotency(readOnly);
  # Looks up an order.

  watch @1 (user :Text) -> (orders :Troupe.Stream(Order));
}

struct Order {
  items @0 :List(Text);
  copies @1 :UInt8 = 1;
  # The number of invoices to print.
  state @2 :State;
  union {
    pickup @3 :Void;
    parcel :group {
      street @4 :Text;
      express @5 :Bool;
    }
  }
  extension @6 :AnyPointer;

  enum State {
    open @0;
    onHold @1;
  }
}

struct Missing {
  archived @0 :Bool;
}
