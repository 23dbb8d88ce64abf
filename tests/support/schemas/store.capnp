@0xb1f6d0c27a94e358;
# A service for the client streaming and bidirectional streaming tests.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("store");

interface Store $Troupe.service("store.Store") $Troupe.timeout("20s") {
  put @0 (name :Text, parts :Troupe.Stream(Data)) -> (name :Text, parts :UInt64, bytes :UInt64, from :Text)
      $Troupe.idempotency(idempotent);
  # Some names select a behavior. "never" responds without reading. After one part, "first" responds, "fail" returns
  # an error and "throw" throws. "hold" waits after each part until the test releases it.
  append @1 (parts :Troupe.Stream(Data)) -> (bytes :UInt64);
  # A non-idempotent upload.
  talk @2 (greeting :Text, said :Troupe.Stream(Text)) -> (topic :Text, heard :Troupe.Stream(Text))
      $Troupe.idempotency(idempotent);
  # Echoes each line in upper case.
  add @3 (marks :Troupe.Stream(Mark)) -> (sum :UInt64) $Troupe.idempotency(readOnly);
}

struct Mark {
  value @0 :UInt32;
}
