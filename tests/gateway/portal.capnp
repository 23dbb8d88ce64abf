@0xc7a4e91b3d52f608;
# A service that clients may call without credentials, for fairness_test.cpp.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("portal");

interface Portal $Troupe.service("shop.Portal") $Troupe.timeout("20s") {
  signUp @0 (millis :UInt32) -> () $Troupe.allow("anonymous");
  # Responds after `millis` ms.
}
