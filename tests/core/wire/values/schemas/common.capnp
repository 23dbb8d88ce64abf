@0xe7c1a94d20b3f601;
# Value types that the other schemas import.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("common");

enum Color { red @0; darkBlue @1; default @2; }
struct ColorValue $Troupe.wrapper { value @0 :Color; }

struct Point {
  x @0 :Int32;
  y @1 :Int32;
}

interface Named {
  name @0 () -> (name :Text);
}
