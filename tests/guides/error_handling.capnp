@0xc4cbb2c3ee5e2f45;
# The schema for framework/docs/guides/error-handling.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::error_handling");

interface Accounts $Troupe.service("billing.Accounts") $Troupe.idempotency(readOnly) {
  balance @0 (account :Text) -> (cents :Int64);
  verify @1 () -> ();
  parse @2 (amount :Text) -> (cents :Int64);

  withdraw @3 (account :Text, cents :Int64) -> (balance :Int64, error :Troupe.Error(WithdrawError))
      $Troupe.idempotency(none);
}

struct WithdrawError {
  union {
    missingCents @0 :Int64;  # the account has insufficient funds
    frozen @1 :Void;
  }
}

interface Wallet $Troupe.service("billing.Wallet") $Troupe.virtualActor {
  pay @0 (account :Text $Troupe.affinityKey, cents :Int64) -> (error :Troupe.Error(WithdrawError));
}

interface Statements $Troupe.service("billing.Statements") $Troupe.idempotency(readOnly) {
  total @0 (account :Text) -> (cents :Int64);
}
