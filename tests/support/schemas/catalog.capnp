@0xe2b7c94a61d3f508;
# Test interfaces for the JSON mapping: names, defaults, unions, generics, and values without a JSON form.

using Troupe = import "/troupe/annotations.capnp";
using Json = import "/capnp/compat/json.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("catalog");
$Troupe.zeroCopyOnly;

enum Condition { new @0; likeNew @1 $Json.name("like-new"); }

struct Product {
  productId @0 :UInt64 $Json.name("product_id");
  label @1 :Text = "plain";
  note @2 :Text;
  condition @3 :Condition = likeNew;
  price :union $Json.name("price_tag") {
    free @4 :Void;
    cents @5 :UInt32;
    onRequest @6 :Text $Json.name("on_request");
  }
}

struct Chain {
  length @0 :UInt8 = 1;
  tags @1 :List(Text) = ["a"];
  next @2 :Chain = (length = 2);
  unset @3 :Chain;
}

struct Attachment {
  name @0 :Text;
  content @1 :AnyPointer;
  union {
    none @2 :Void;
    extra @3 :AnyPointer;
  }
}

struct Expression {
  kind :union {
    zero @0 :Void;
    successor :group { operand @1 :Expression; }
  }
}

struct Box(T) { content @0 :T; }
struct Name { text @0 :Text; }
struct Age { years @0 :UInt8; }
struct Error { line @0 :UInt32; }

interface Catalog $Troupe.service("test.Catalog") {
  save @0 (product :Product, chain :Chain, attachment :Attachment, expression :Expression, tags :List(Text) = null)
       -> (name :Box(Name), age :Box(Age), error :Troupe.Error(Error));
  find @1 (label :Text) -> (products :Troupe.Stream(Product)) $Troupe.idempotency(readOnly);
  add @2 (shelf :Text, products :Troupe.Stream(Product)) -> () $Troupe.idempotency(readOnly);
  attach @3 (name :Text, content :Troupe.Stream(Data)) -> ();
  sync @4 (changes :Troupe.Stream(Product)) -> (conflicts :Troupe.Stream(Product));
}

struct ConditionValue $Troupe.wrapper { value @0 :Condition; }

struct Stock {
  total @0 :Troupe.UInt64Value;
  limit @1 :Troupe.UInt32Value $Troupe.optional;
  note @2 :Text $Troupe.optional;
  tags @3 :List(Text) $Troupe.optional;
  box @4 :Box(ConditionValue);
  shelves @5 :Troupe.Map(Troupe.Int8Value, Troupe.Map(Troupe.BoolValue, Text));
  parts @6 :Troupe.Map(Text, Stock);
  codes @7 :Troupe.Map(Text, Troupe.UInt16Value) $Troupe.secret;
}

interface Inventory {
  count @0 Stock -> Stock;
  label @1 Troupe.Map(Text, Text) -> (previous :Troupe.Map(Text, Text) $Troupe.optional);
  watch @2 Troupe.BoolValue -> (totals :Troupe.Stream(Troupe.Int32Value));
}
