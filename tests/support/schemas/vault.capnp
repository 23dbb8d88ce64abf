@0xb6ec3bf28fbdc08f;
# A test interface with $Troupe.secret in every position where the annotation is allowed.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("vault");

struct Card $Troupe.secret { number @0 :Text; }
struct Case(T) { content @0 :T; }

struct Owner {
  name @0 :Text;
  pin @1 :UInt32 = 7 $Troupe.secret;
  cards @2 :List(Card);
  heirs @3 :List(List(Owner));
  agent @4 :Case(Owner);
  home :group $Troupe.secret { street @5 :Text; }
  union {
    unproven @6 :Void;
    word @7 :Text $Troupe.secret;
  }
  any @8 :AnyPointer;
  marks @9 :List(Void);
}

interface Vault $Troupe.service("test.Vault") {
  open @0 (owner :Owner, password :Text $Troupe.secret, box :Int8) -> (name :Text, token :Text $Troupe.secret);
}
