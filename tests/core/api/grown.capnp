@0xf3a7c1e59b2d4086;
# An interface that has evolved: `price` has gained parameters, and `refund` is new.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("grown");

interface Till $Troupe.service("grown.Till") $Troupe.timeout("20s") {
  price @0 (item :Text, count :UInt32 = 1, unit :Text = "kg", tags :List(Text) = null) -> (line :Text);
  refund @1 () -> (attempt :UInt32);
}
