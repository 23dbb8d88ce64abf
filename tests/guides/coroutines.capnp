@0xb8a4e61d7c0f3925;
# The schema for framework/docs/guides/coroutines.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::coroutines");

interface Kitchen $Troupe.service("cafe.Kitchen") $Troupe.timeout("10s") {
  order @0 (dish :Text) -> ();
  takeOrder @1 () -> (dish :Text);
  cookMenu @2 () -> (minutes :UInt32);
  cookAll @3 (dishes :List(Text)) -> (minutes :UInt32);
  watch @4 () -> (dishes :Troupe.Stream(Text));
  close @5 () -> ();
  pay @6 () -> ();
}
