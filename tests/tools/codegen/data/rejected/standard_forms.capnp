@0xb90ac5ad5f11e120;
using Troupe = import "/troupe/annotations.capnp";

enum Color { red @0; }

struct Optionals {
  number @0 :Int32 $Troupe.optional;
  color @1 :Color $Troupe.optional;
  preset @2 :Text = "x" $Troupe.optional;
  any @3 :AnyPointer $Troupe.optional;
}

struct Containers {
  wrappers @0 :List(Troupe.Int32Value);
  byData @1 :Troupe.Map(Data, Text);
  nested @2 :Troupe.Map(Text, Troupe.Map(Troupe.Float64Value, Text));
  colors @3 :Troupe.Map(Text, List(Color));
}

struct TwoFields $Troupe.wrapper {
  value @0 :Int32;
  unit @1 :Int8;
}

struct Event { at @0 :Troupe.UInt64Value $Troupe.position; }

interface Wrappers $Troupe.service("rejected.Wrappers") {
  whole @0 Troupe.Int32Value;
  keyed @1 (id :Troupe.UInt64Value $Troupe.affinityKey);
  watch @2 (after :Troupe.UInt64Value $Troupe.resumeAfter) -> (events :Troupe.Stream(Event));
  inline @3 (count :Int32 $Troupe.optional);
}
