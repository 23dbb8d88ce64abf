@0xa4d5e6f708192a3f;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("receipt");

const unit :Text = "cents";
