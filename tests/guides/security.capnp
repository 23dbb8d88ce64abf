@0xb3f58d20a6c1e749;
# The schema for framework/docs/guides/security.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::security");

interface Payment $Troupe.service("billing.Payment") {
  refund @0 (orderId :Text) -> () $Troupe.allow("role:clerk");
}
