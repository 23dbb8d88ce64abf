@0xc4a7e19b5d3f8062;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::call_graph");

interface Vertex $Troupe.service("graph.Vertex") {
  # A service of a call graph. Each one is hosted under its own name.

  serve @0 (userRequest :UInt32) -> ();
  # `userRequest` is the index of the user request that caused this call.
}
