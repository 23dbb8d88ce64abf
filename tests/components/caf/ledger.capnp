@0xc41f7a92d8e3b605;
# The schema for the tests of typed actors, and for framework/docs/guides/caf.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("bank");

struct Entry {
  id @0 :Int64;
  note @1 :Text;
}

struct Overdrawn {
  missing @0 :Int64;
}

interface Ledger $Troupe.service("bank.Ledger") $Troupe.timeout("5s") {
  balance @0 (account :Text) -> (cents :Int64, from :Text) $Troupe.idempotency(readOnly);
  withdraw @1 (account :Text, cents :Int64) -> (error :Troupe.Error(Overdrawn));
  reverse @2 (entries :List(Entry)) -> (entries :List(Entry));
  copy @3 Entry -> Entry;
  follow @4 () -> (entries :Troupe.Stream(Entry));
}
