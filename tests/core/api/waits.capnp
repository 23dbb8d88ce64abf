@0xc94b02e7a16d58f3;
# A service that runs whatever coroutine a test gives it.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("waits");

interface Runner $Troupe.service("waits.Runner") $Troupe.timeout("30s") {
  run @0 () -> () $Troupe.idempotency(readOnly);
  runInStream @1 () -> (items :Troupe.Stream(Text)) $Troupe.idempotency(readOnly);
  read @2 () -> () $Troupe.idempotency(readOnly) $Troupe.longPoll(true);
  write @3 () -> ();
  # `read` and `write` sleep for 1 s.
  count @4 () -> (items :Troupe.Stream(Text));
  # Sends "0", "1" and so on, with a pause of 1 s before each.
  consume @5 (items :Troupe.Stream(Text)) -> ();
  # Is busy for 1 s, and then reads an item.
  writeInStream @6 () -> (items :Troupe.Stream(Text));
  # Like `runInStream`, but not read-only.
}
