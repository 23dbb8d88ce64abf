@0xe7c1a94d20b3f603;
# Every construct of the schema language. Most types are used before they are declared.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
using Legacy = import "legacy.capnp";
$Cxx.namespace("sample");

const maxItems :UInt32 = 100;
const lowest :Int64 = -9223372036854775808;
const highest :UInt64 = 18446744073709551615;
const ratio :Float32 = 0.1;
const greeting :Text = "say \"std::$hi$\"??!\n";
const favorite :Common.Color = darkBlue;
const origin :Common.Point = (x = 1, y = 2);

struct Everything {
  defaults @0 :Defaults;
  lists @1 :Lists;
  shape @2 :Shape;
  forms @3 :Forms;
  generics @4 :Generics;
  tree @5 :Tree;
  expression @6 :Expression;
  team @7 :Team;
  names @8 :Names;
  foreign @9 :Foreign;
  inner @10 :Outer.Inner;
}

struct Defaults {
  flag @0 :Bool = true;
  tiny @1 :Int8 = -128;
  small @2 :UInt16 = 65535;
  signed @3 :Int64 = -9223372036854775808;
  unsigned @4 :UInt64 = 18446744073709551615;
  single @5 :Float32 = 0.1;
  infinite @6 :Float64 = -inf;
  color @7 :Common.Color = default;
  text @8 :Text = .greeting;
  data @9 :Data = 0x"00 ff";
  numbers @10 :List(Int16) = [1, -2];
  point @11 :Common.Point = .origin;
  points @12 :List(Common.Point) = [(x = 3)];
  wrapped @13 :Troupe.Int32Value = (value = 7);
  counts @14 :Troupe.Map(Text, Troupe.UInt8Value) = (entries = [(key = "a", value = (value = 1))]);
  nothing @15 :Void;
  pair @16 :Pair(Text, Text) = (first = "1st");

  const limit :Int16 = -5;
}

struct Lists {
  voids @0 :List(Void);
  flags @1 :List(Bool);
  bytes @2 :List(UInt8);
  colors @3 :List(Common.Color);
  texts @4 :List(Text);
  blobs @5 :List(Data);
  rows @6 :List(List(Float64));
  points @7 :List(Common.Point);
}

struct Shape {
  style :group {
    width @0 :UInt8 = 1;
    fill :union {
      none @1 :Void;
      color @2 :Common.Color;
      pattern @3 :Text = "dots";
    }
  }
  union {
    empty @4 :Void;
    radius @5 :Float64;
    side @6 :Float64;
    label :group {
      text @7 :Text;
      anchor :union {
        center @8 :Void;
        point @9 :Common.Point;
      }
    }
    line :union {
      horizontal @10 :Int32;
      vertical @11 :Int32;
    }
  }
}

struct Forms {
  note @0 :Text $Troupe.optional;
  limit @1 :Troupe.UInt32Value $Troupe.optional;
  color @2 :Common.ColorValue $Troupe.optional;
  tags @3 :List(Text) $Troupe.optional;
  point @4 :Common.Point $Troupe.optional;
  byName @5 :Troupe.Map(Text, Common.Point);
  byNumber @6 :Troupe.Map(Troupe.Int64Value, List(Text));
  tables @7 :List(Troupe.Map(Troupe.BoolValue, Troupe.Float32Value));
}

struct Generics {
  pair @0 :Pair(Text, Troupe.Int32Value);
  swapped @1 :Pair(Text, Data).Swapped;
  triple @2 :Pair(Text, Data).With(Common.Point);
  unbound @3 :Pair;
  outcome @4 :Outcome(List(Text));
}

struct Pair(First, Second) {
  first @0 :First;
  second @1 :Second;
  order @2 :Order;

  enum Order { ascending @0; descending @1; }
  struct Swapped { pair @0 :Pair(Second, First); }
  struct With(Third) {
    first @0 :First;
    third @1 :Third;
  }
}

struct Outcome(Value) {
  union {
    value @0 :Value;
    retry @1 :Outcome(Value);
    failure :group { reason @2 :Text; }
  }
}

struct Tree {
  label @0 :Text;
  next @1 :Tree;
  children @2 :List(Tree);
  byName @3 :Troupe.Map(Text, Tree);
  paired @4 :Pair(Text, Tree);
}

struct Expression {
  union {
    number @0 :Int32;
    negated @1 :Expression;
    sum @2 :List(Expression);
    product :group {
      left @3 :Expression;
      right @4 :Expression;
    }
    named @5 :Pair(Text, Expression);
  }
}

struct Team {
  name @0 :Text;
  members @1 :List(Person);
  lead @2 :Person;
}

struct Person {
  name @0 :Text;
  teams @1 :List(Team);
  teamsByRole @2 :Troupe.Map(Text, Team);
  history @3 :Outcome(List(Team));
}

struct Names {
  class @0 :Text;
  errno @1 :Int32;
  std @2 :Text;
  troupe @3 :Text;
  userID @4 :UInt8;
  unknownFields @5 :Bool;
  braceCheck @6 :Bool;
  which @7 :Bool $Cxx.name("selected");
  value @8 :Text;
  kind :union {
    index @9 :UInt8;
    variant @10 :Text;
    delete @11 :Void;
  }
}

struct Foreign {
  any @0 :AnyPointer;
  structure @1 :AnyStruct;
  marker @2 :Legacy.Marker;
  markers @3 :List(Legacy.Marker);
  unit @4 :Legacy.Unit = foot;
}

struct Outer {
  inner @0 :Inner;

  struct Inner {
    outers @0 :List(Outer);
    level @1 :Level;
  }
  enum Level { low @0; high @1; }
}

struct Login {
  user @0 :Text;
  password @1 :Text $Troupe.secret;
  card @2 :Card;
  recovery :group $Troupe.secret { answer @3 :Text; }
  union {
    guest @4 :Void;
    token @5 :Text $Troupe.secret;
  }

  struct Card $Troupe.secret { number @0 :UInt64; }
}

struct LargeUnions {
  union {
    m0 @0 :Void; m1 @1 :Text; m2 @2 :Int8; m3 @3 :Void; m4 @4 :Text; m5 @5 :Int8;
    m6 @6 :Void; m7 @7 :Text; m8 @8 :Int8; m9 @9 :Void; m10 @10 :Text; m11 @11 :Int8;
    m12 @12 :Void; m13 @13 :Text; m14 @14 :Int8; m15 @15 :Void;
    children @16 :List(LargeUnions);
  }
  named :union {
    m0 @17 :Void; m1 @18 :Text; m2 @19 :Int8; m3 @20 :Void; m4 @21 :Text; m5 @22 :Int8;
    m6 @23 :Void; m7 @24 :Text; m8 @25 :Int8; m9 @26 :Void; m10 @27 :Text; m11 @28 :Int8;
    m12 @29 :Void; m13 @30 :Text; m14 @31 :Int8; m15 @32 :Void;
    next @33 :LargeUnions;
  }
}
