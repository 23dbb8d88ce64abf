@0x9c1de8a3f5b27046;
# A service for the server streaming tests.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("feed");

interface Feed $Troupe.service("feed.Feed") $Troupe.timeout("20s") {
  count @0 (to :UInt64, bytes :UInt32) -> (from :UInt64, numbers :Troupe.Stream(Number)) $Troupe.idempotency(readOnly);
  # Sends the numbers from 1 to `to`, each with a payload of `bytes` bytes.
  words @1 (text :Text) -> (words :Troupe.Stream(Text)) $Troupe.idempotency(readOnly);
  rows @2 () -> (rows :Troupe.Stream(List(UInt16))) $Troupe.idempotency(readOnly);
  odd @3 (how :Text) -> (numbers :Troupe.Stream(Number)) $Troupe.idempotency(readOnly);
  # Sends three items and then waits for the test. `how` selects a failure or an empty stream instead.
  sum @4 (to :UInt64) -> (sum :UInt64) $Troupe.idempotency(readOnly);
  # Calls `count` and returns the sum of its items. If `to` is 0, sums two concurrent streams of 10 and 20 items.
  follow @5 (to :UInt64, after :UInt64 $Troupe.resumeAfter) -> (numbers :Troupe.Stream(Number))
      $Troupe.idempotency(readOnly);
  # Sends the numbers from `after` + 1 to `to`, one per millisecond. The stream can resume on any replica.
}

struct Number {
  value @0 :UInt64 $Troupe.position;
  bytes @1 :Data;
}
