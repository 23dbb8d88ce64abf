@0xe4d5e6f708192a3d;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
using import "/common/money.capnp".Money;
$Cxx.namespace("orders");

interface Desk $Troupe.service("orders.Desk") $Troupe.timeout("5s") {
  place @0 (user :Text, items :List(Text)) -> (bill :UInt64, sum :Money);
}
