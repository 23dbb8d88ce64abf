@0xb3c1d9b1c2a4e5f1;
using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("odd::std::inner");
# Names that collide with macros or with identifiers in the generated code. The generated code must still compile.

interface Odd $Troupe.service("odd.Odd") {
  params @0 (params :Text, ordinal :UInt32) -> (results :UInt32);
  results @1 (results :Text) -> ();
  ordinal @2 (interfaceId :UInt64) -> ();
  ctx @3 (ctx :UInt8) -> ();
  descriptor @4 () -> ();
  build @5 (build :Text) -> ();
  troupe @6 (std :Text) -> (troupe :Text);
  wait @7 (errno :UInt32, stdout :Text) -> ();
  capnp @8 () -> ();
  kj @9 (kj :Text) -> ();
}
