@0xd3b71c59e4a80f26;
# Services with public and internal methods, for public_api_test.cpp and framework/docs/guides/public-api.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("public_api");

interface Orders $Troupe.service("shop.Orders") $Troupe.expose(true) {
  place @0 (item :Text) -> ();
  track @1 (item :Text) -> (steps :Troupe.Stream(Text));
  upload @2 (item :Text, lines :Troupe.Stream(Data)) -> ();
  purge @3 () -> (report :PurgeReport) $Troupe.expose(false);
}

interface Stock $Troupe.service("shop.Stock") {
  reserve @0 (item :Text) -> ();
  watch @1 () -> (changes :Troupe.Stream(Text));
}

struct PurgeReport {
  count @0 :UInt32;
}

interface Base {
  plain @0 () -> ();
  marked @1 () -> () $Troupe.expose(true);
}

interface Open extends(Base) $Troupe.service("shop.Open") $Troupe.expose(true) {
  own @0 () -> ();
}

interface Closed extends(Open) $Troupe.service("shop.Closed") $Troupe.expose(false) {
  exception @0 () -> () $Troupe.expose(true);
}

interface Diamond extends(Base, Closed) $Troupe.service("shop.Diamond") {}
