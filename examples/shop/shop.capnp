@0xe5a09c3b7d1f4862;
# An online shop with five services. Cart calls Inventory and Payment, Inventory calls Catalog, and Payment calls Risk.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("shop");

struct Item {
  name @0 :Text;
  # For example, "tea".
  count @1 :UInt32 = 1;
}

interface Cart $Troupe.service("shop.Cart") $Troupe.timeout("300ms")
    $Troupe.policy("consistent_hash") {
  # A cart is held in the memory of one replica, so calls are routed by user instead of by load.

  get @0 (user :Text $Troupe.affinityKey) -> (items :List(Item), servedBy :Text) $Troupe.idempotency(readOnly);

  add @1 (user :Text $Troupe.affinityKey, item :Item) -> (count :UInt32) $Troupe.idempotency(idempotent);
  # Sets the quantity of an item to `item.count` and returns the total quantity in the cart. Setting the quantity
  # instead of incrementing it makes the method idempotent.

  checkout @2 (user :Text $Troupe.affinityKey) -> (orderId :Text, totalCents :UInt64) $Troupe.timeout("1s");
  # Reserves the items, charges the user and empties the cart. Non-idempotent, so Troupe never executes a call twice.
  # If checkout fails, the cart is restored. The exception is a payment whose outcome is unknown: the call then
  # returns UNAVAILABLE and the items stay reserved.
}

interface Inventory $Troupe.service("shop.Inventory") $Troupe.timeout("300ms") $Troupe.idempotency(idempotent)
    $Troupe.policy("consistent_hash") {
  # Each replica is a warehouse with its own stock. Calls for the same order id are routed to the same warehouse.

  reserve @0 (orderId :Text $Troupe.affinityKey, items :List(Item)) -> (totalCents :UInt64);
  # Reserves all of the items or none. A repeated call for the same order returns the same total and reserves nothing.

  release @1 (orderId :Text $Troupe.affinityKey) -> ();
  # Returns the order's reserved items to stock. Does nothing if the order is unknown.

  stock @2 (item :Text) -> (count :UInt32) $Troupe.idempotency(readOnly);
  # Returns the quantity of `item` in one warehouse.
}

interface Payment $Troupe.service("shop.Payment") $Troupe.timeout("500ms")
    $Troupe.policy("consistent_hash") {
  charge @0 (user :Text $Troupe.secret, cents :UInt64, orderId :Text $Troupe.affinityKey) -> (receipt :Text);
  # Non-idempotent, because a retry could charge the user twice. `$Troupe.secret` hides `user` in formatted values.

  find @1 (orderId :Text $Troupe.affinityKey) -> (receipt :Text) $Troupe.idempotency(readOnly);
  # Returns the order's receipt, or NOT_FOUND if this replica has no charge for the order.

  report @2 () -> (charges :List(Charge), executedTwice :UInt32) $Troupe.idempotency(readOnly);
  # Returns this replica's last 10,000 charges, and the number of calls that it executed more than once, which should
  # be 0. Use `.to_node(node)` to query each replica.

  struct Charge {
    callId @0 :Text;
    orderId @1 :Text;
    user @2 :Text $Troupe.secret;
    cents @3 :UInt64;
  }
}

interface Catalog $Troupe.service("shop.Catalog") $Troupe.timeout("300ms") $Troupe.idempotency(readOnly) {
  quote @0 (items :List(Item)) -> (totalCents :UInt64);
  # Returns the total price of the items, or NOT_FOUND if an item is unknown.
}

interface Risk $Troupe.service("shop.Risk") $Troupe.timeout("300ms") $Troupe.idempotency(readOnly) {
  assess @0 (cents :UInt64) -> (accepted :Bool);
  # Decides whether a single charge of this amount is allowed.
}
