@0xc451614eddcd965e;
# The schema for framework/docs/guides/retries.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::retries");

interface Payments $Troupe.service("billing.Payments") {
  balance @0 (account :Text) -> (cents :UInt64) $Troupe.idempotency(readOnly);
  charge @1 (idempotencyKey :Text, cents :UInt64) -> () $Troupe.idempotency(idempotent);
  refund @2 (cents :UInt64) -> ();  # non-idempotent, the default
  rate @3 (currency :Text) -> (rate :Float64) $Troupe.idempotency(readOnly) $Troupe.hedge(true);
  audit @4 () -> (text :Text) $Troupe.idempotency(readOnly) $Troupe.hedgeOnStall(false);
}
