@0xd3a1f06c52b7e948;
# The schema for framework/docs/guides/authentication.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::authentication");

interface Account $Troupe.service("bank.Account") $Troupe.idempotency(readOnly) {
  greet @0 () -> (text :Text) $Troupe.allow("user:*");
  audit @1 () -> () $Troupe.allow("claim:roles=auditor operator:*");

  inspect @2 (claim :Text, key :Text) -> (subject :Text, claim :Text, metadata :Text, caller :Text, origin :Text);
  watch @3 (after :UInt64 $Troupe.resumeAfter) -> (entries :Troupe.Stream(Entry)) $Troupe.allow("user:*");
  upload @4 (lines :Troupe.Stream(Text)) -> ();
}

struct Entry {
  number @0 :UInt64 $Troupe.position;
  subject @1 :Text;
}

interface Sessions $Troupe.service("bank.Sessions") {
  find @0 (id :Text) -> (userId :Text, tenant :Text) $Troupe.idempotency(readOnly);
}
