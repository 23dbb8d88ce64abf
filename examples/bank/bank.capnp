@0xf5dd03155679099f;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("bank");

interface Account $Troupe.service("bank.Account") $Troupe.virtualActor {
  struct State {
    balance @0 :Int64;
    openedWith @1 :Int64;
  }

  open @0 (account :Text $Troupe.affinityKey, cents :UInt32) -> (balance :Int64);
  # Makes the initial deposit, which is the only way that money enters the bank. Does nothing if the account already
  # has an initial deposit.

  transfer @1 (from :Text $Troupe.affinityKey, to :Text, cents :UInt32) -> (paid :Bool);
  # Debits `from` at once, and credits `to` shortly afterwards. `paid` is false if the funds are insufficient.

  credit @2 (account :Text $Troupe.affinityKey, cents :UInt32) -> () $Troupe.allow("node:*");
  # The second half of a transfer.

  statement @3 (account :Text $Troupe.affinityKey) -> (state :State) $Troupe.idempotency(readOnly);
}
