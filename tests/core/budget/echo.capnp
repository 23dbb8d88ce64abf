@0xbe22bd8a97aec94f;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("budget");

interface Echo $Troupe.service("budget.Echo") {
  echo @0 (body :Data) -> (body :Data) $Troupe.idempotency(idempotent);
}

interface Caller $Troupe.service("budget.Caller") {
  runRound @0 () -> ();
}
