@0xb4c7d1f09e3a5826;
using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("news");

interface Feed $Troupe.service("news.Feed") {
  watch @0 (topic :Text, after :UInt64 $Troupe.resumeAfter) -> (first :UInt64, events :Troupe.Stream(Event));
  lines @1 (name :Text) -> (lines :Troupe.Stream(Text));
  rows @2 () -> (rows :Troupe.Stream(List(List(Float64))));
  store @3 (name :Text, bytes :Troupe.Stream(Data)) -> (size :UInt64);
  talk @4 (room :Text, said :Troupe.Stream(Text)) -> (heard :Troupe.Stream(Event));
}

struct Event {
  text @0 :Text;
  at @1 :UInt64 $Troupe.position;
}
