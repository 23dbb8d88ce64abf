@0xf5dd03155679099f;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("bank");

interface Account $Troupe.service("bank.Account") $Troupe.virtualActor $Troupe.timeout("10s") {
  open @0 (account :Text $Troupe.affinityKey, cents :UInt32) -> (balance :Int64) $Troupe.idempotency(idempotent);
  # Makes the initial deposit, which is the only way that money enters the bank. Does nothing if the account already
  # has an initial deposit.

  book @1 (account :Text $Troupe.affinityKey, teller :Text, number :UInt64, cents :Int64) -> (booked :Bool)
      $Troupe.idempotency(idempotent) $Troupe.allow("node:*");
  # Applies the debit or the credit of a transfer, at most once for each teller and order number. `booked` is false
  # if the balance would fall below 0.

  statement @2 (account :Text $Troupe.affinityKey) -> (state :AccountState) $Troupe.idempotency(readOnly);
}

struct AccountState {
  balance @0 :Int64;
  openedWith @1 :Int64;
  tellers @2 :List(Bookings);

  struct Bookings {
    teller @0 :Text;
    sum @1 :Int64;
    lastNumber @2 :UInt64;
    lastBooked @3 :Bool;
  }
}

interface Teller $Troupe.service("bank.Teller") $Troupe.virtualActor $Troupe.timeout("10s") {
  # Runs transfers one at a time. Each client uses its own teller, under a name of its choice.

  transfer @0 (teller :Text $Troupe.affinityKey, order :Order) -> (paid :Bool) $Troupe.idempotency(idempotent);
  # `paid` is false if the funds are insufficient. A transfer that has started always finishes, even if nodes crash.
  # Sending the same order again returns its outcome.

  audit @1 (teller :Text $Troupe.affinityKey, accounts :List(Text)) -> (sum :Int64) $Troupe.idempotency(idempotent);
  # Returns the sum of this teller's bookings in `accounts`, taken between two transfers. The sum is 0 if `accounts`
  # lists every account.
}

struct Order {
  number @0 :UInt64;
  # Must be higher than the number of the teller's previous order.
  from @1 :Text;
  to @2 :Text;
  cents @3 :UInt32;
}

struct TellerState {
  last @0 :Order;
  isUnderWay @1 :Bool;
  paid @2 :Bool;
}
