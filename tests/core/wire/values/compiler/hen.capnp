@0xe7c1a94d20b3f605;
# This file and egg.capnp use each other's types, which C++ headers cannot do.

struct Hen { eggs @0 :List(import "egg.capnp".Egg); }
