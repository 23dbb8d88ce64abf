@0xd4d5e6f708192a3c;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
using import "/common/money.capnp".Money;
$Cxx.namespace("bills");

interface Desk $Troupe.service("bills.Desk") $Troupe.timeout("2s") {
  charge @0 (user :Text, sum :Money) -> (bill :UInt64);
}
