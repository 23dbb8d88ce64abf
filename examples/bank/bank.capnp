@0xf5dd03155679099f;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("bank");

interface Account $Troupe.service("bank.Account") $Troupe.virtualActor $Troupe.timeout("10s") {
  open @0 (account :Text $Troupe.affinityKey, cents :UInt32) -> (balance :Int64) $Troupe.idempotency(idempotent);
  # The only way for money into the bank. An account that was opened with money stays as it is.

  book @1 (account :Text $Troupe.affinityKey, teller :Text, number :UInt64, cents :Int64) -> (booked :Bool)
      $Troupe.idempotency(idempotent) $Troupe.allow("node:*");
  # Half of a transfer, once for each of a teller's numbers. Not booked where the balance would fall below 0.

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
  # Makes one transfer after the other. Each client has its own, by any name.

  transfer @0 (teller :Text $Troupe.affinityKey, order :Order) -> (paid :Bool) $Troupe.idempotency(idempotent);
  # Not paid where the money is not there. Once it has begun it is brought to its end, whatever dies; the same order
  # again tells how it has ended.

  audit @1 (teller :Text $Troupe.affinityKey, accounts :List(Text)) -> (sum :Int64) $Troupe.idempotency(idempotent);
  # All that it has booked there, counted between two transfers: 0, if those are all accounts.
}

struct Order {
  number @0 :UInt64;
  # Higher than that of the teller's last one, as cheques are numbered.
  from @1 :Text;
  to @2 :Text;
  cents @3 :UInt32;
}

struct TellerState {
  last @0 :Order;
  isUnderWay @1 :Bool;
  paid @2 :Bool;
}
