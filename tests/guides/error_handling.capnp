@0xc4cbb2c3ee5e2f45;
# The schema for framework/docs/guides/error-handling.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::error_handling");

interface Accounts $Troupe.service("billing.Accounts") $Troupe.idempotency(readOnly) {
  balance @0 (account :Text) -> (cents :Int64);
  verify @1 () -> ();
  parse @2 (amount :Text) -> (cents :Int64);

  quote @3 (cents :Int64) -> (result :Quote);
  struct Quote {
    union {
      feeCents @0 :Int64;
      missingCents @1 :Int64;  # the account has insufficient funds
    }
  }
}

interface Statements $Troupe.service("billing.Statements") $Troupe.idempotency(readOnly) {
  total @0 (account :Text) -> (cents :Int64);
}
