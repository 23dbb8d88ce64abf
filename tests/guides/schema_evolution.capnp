@0xc47e91b35a0d6f28;
# The service that framework/docs/guides/schema-evolution.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::schema_evolution");

interface Cart $Troupe.service("shop.Basket") {
  get @0 (user :Text, limit :UInt32 = 10) -> (limit :UInt32);
  count @1 (user :Text) -> (items :UInt32);
}
