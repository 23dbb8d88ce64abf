@0xdafbbada87841aa3;
# The schema for framework/docs/guides/topics.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::alerts");

struct Alert {
  sensor @0 :Text;
  celsius @1 :Int32;
}

interface Sensor $Troupe.service("docs.Sensor") $Troupe.virtualActor {
  record @0 (sensor :Text $Troupe.affinityKey, celsius :Int32) -> ();
}
