@0xb90ac5ad5f11e1f7;
using Troupe = import "/troupe/annotations.capnp";

struct Nest(T) { next @0 :Nest(Nest(T)); }
struct Index(T) { levels @0 :Troupe.Map(Text, List(Index(Troupe.Map(Text, T)))); }

# These have only a few instantiations.
struct Swap(A, B) { next @0 :Swap(B, A); }
struct Fixed(T) { next @0 :Fixed(Fixed(Text)); }
