@0xb90ac5ad5f11f021;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("common");

struct Money {
  cents @0 :Int64;
}
