@0xb90ac5ad5f11e122;
using Troupe = import "/troupe/annotations.capnp";
$Troupe.zeroCopyOnly;

struct Query { text @0 :Text; }
