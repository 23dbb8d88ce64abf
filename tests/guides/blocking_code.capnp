@0x8db722cb9f3b9a64;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::blocking_code");

interface Users $Troupe.service("docs.Users") $Troupe.timeout("30s") {
  name @0 (id :UInt64) -> (name :Text);
  hash @1 (password :Text) -> (hash :UInt64);
}

interface Prober $Troupe.service("docs.Prober") $Troupe.timeout("30s") {
  probe @0 (port :UInt16) -> (isOpen :Bool);
}
