@0x9c1de8a3f5b27046;
# Streams, for their tests.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("feed");

interface Feed $Troupe.service("feed.Feed") $Troupe.timeout("20s") {
  count @0 (to :UInt64, bytes :UInt32) -> (from :UInt64, numbers :Troupe.Stream(Number)) $Troupe.idempotency(readOnly);
  # 1, 2, 3, each with so many bytes.
  words @1 (text :Text) -> (words :Troupe.Stream(Text)) $Troupe.idempotency(readOnly);
  rows @2 () -> (rows :Troupe.Stream(List(UInt16))) $Troupe.idempotency(readOnly);
  odd @3 (how :Text) -> (numbers :Troupe.Stream(Number)) $Troupe.idempotency(readOnly);
  # Three items, and then whatever the test wants.
  sum @4 (to :UInt64) -> (sum :UInt64) $Troupe.idempotency(readOnly);
  # Of what `count` gives, which it reads itself. 0: of 10 and of 20, at once.
  follow @5 (to :UInt64, after :UInt64 $Troupe.resumeAfter) -> (numbers :Troupe.Stream(Number))
      $Troupe.idempotency(readOnly);
  # 1, 2, 3, one a millisecond, whoever serves.
}

struct Number {
  value @0 :UInt64 $Troupe.position;
  bytes @1 :Data;
}
