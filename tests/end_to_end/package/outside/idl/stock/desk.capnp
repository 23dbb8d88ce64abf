@0xc4d5e6f708192a3b;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
using import "../common/money.capnp".Money;
$Cxx.namespace("stock");

interface Desk $Troupe.service("stock.Desk") $Troupe.timeout("2s") {
  priceOf @0 (item :Text) -> (price :Money) $Troupe.idempotency(readOnly);
}
