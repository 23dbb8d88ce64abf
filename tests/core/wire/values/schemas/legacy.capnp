@0xe7c1a94d20b3f602;
# A file without value types. It imports a file that has them, and another such file imports it.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("legacy");
$Troupe.zeroCopyOnly;

enum Unit { meter @0; foot @1; }

struct Marker {
  position @0 :Common.Point;
}
