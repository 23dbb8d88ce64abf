@0xc8a4e61f5b27d903;
# The schema for framework/docs/guides/call-cost.md and load-metrics.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::call_cost");

interface Reports $Troupe.service("data.Reports") $Troupe.timeout("2s") {
  scan @0 (table :Text, rows :UInt32 $Troupe.cost(100)) -> (node :Text) $Troupe.idempotency(readOnly);
  render @1 (pages :List(Text) $Troupe.cost(2)) -> (lines :Troupe.Stream(Text));
  query @2 (sql :Text) -> ();
  count @3 () -> ();
  watch @4 (seconds :UInt32) -> ();
}

interface Relay $Troupe.service("data.Relay") {
  fetch @0 (depth :UInt32) -> () $Troupe.idempotency(readOnly) $Troupe.hedgeOnStall(false);
}
