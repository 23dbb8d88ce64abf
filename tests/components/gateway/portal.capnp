@0xc7a4e91b3d52f608;
# A service that clients may call without credentials, for fairness_test.cpp.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("portal");

interface Portal $Troupe.service("shop.Portal") $Troupe.timeout("20s") {
  signUp @0 (millis :UInt32, bytes :UInt32) -> (welcome :Data) $Troupe.allow("anonymous");
  # Responds with `bytes` bytes after `millis` ms.

  news @1 (millis :UInt32, bytes :UInt32) -> (items :Troupe.Stream(Data)) $Troupe.allow("anonymous");
  # Sends `bytes` bytes, and again after `millis` ms.

  invite @2 (guests :List(Guest)) -> ();
}

struct Guest {
  name @0 :Text;
  address @1 :Text;
}
