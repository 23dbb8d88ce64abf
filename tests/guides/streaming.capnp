@0xa35b3721aa43030e;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::streaming");

interface News $Troupe.service("docs.News") $Troupe.idempotency(readOnly) {
  # Server streaming
  list @0 (count :UInt64) -> (total :UInt64, articles :Troupe.Stream(Article));
  # Client streaming
  measure @1 (chunks :Troupe.Stream(Text)) -> (bytes :UInt64);
  # Bidirectional streaming
  echo @2 (lines :Troupe.Stream(Text)) -> (replies :Troupe.Stream(Text));

  watch @3 (after :UInt64 $Troupe.resumeAfter) -> (articles :Troupe.Stream(Article))
      $Troupe.streamIdleTimeout("30s");
}

struct Article {
  number @0 :UInt64 $Troupe.position;
  title @1 :Text;
}
