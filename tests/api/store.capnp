@0xb1f6d0c27a94e358;
# Streams of parameters, for their tests.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("store");

interface Store $Troupe.service("store.Store") $Troupe.timeout("20s") {
  put @0 (name :Text, parts :Troupe.Stream(Data)) -> (name :Text, parts :UInt64, bytes :UInt64, from :Text)
      $Troupe.idempotency(idempotent);
  # The names "never", "first", "fail" and "throw" do what they say; "hold" waits for the test after each part.
  append @1 (parts :Troupe.Stream(Data)) -> (bytes :UInt64);
  # Non-idempotent.
  talk @2 (greeting :Text, said :Troupe.Stream(Text)) -> (topic :Text, heard :Troupe.Stream(Text))
      $Troupe.idempotency(idempotent);
  # Each line comes back in capitals.
  add @3 (marks :Troupe.Stream(Mark)) -> (sum :UInt64) $Troupe.idempotency(readOnly);
}

struct Mark {
  value @0 :UInt32;
}
