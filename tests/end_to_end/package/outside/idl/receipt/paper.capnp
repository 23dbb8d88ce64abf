@0xb4d5e6f708192a3e;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("receipt");

struct Paper {
  sum @0 :Int64;
  unit @1 :Text;
}
