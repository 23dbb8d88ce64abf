@0xe7c1a94d20b3f606;
# See hen.capnp.

struct Egg { mother @0 :import "hen.capnp".Hen; }
