@0x8e9939cb43fce6e9;
# The schema for framework/docs/guides/timeouts.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::timeouts");

interface Reports $Troupe.service("billing.Reports") $Troupe.timeout("300ms") {
  summary @0 (account :Text) -> (text :Text);
  build @1 (account :Text) -> (pages :UInt32) $Troupe.timeout("30s");
}

interface Dashboard $Troupe.service("billing.Dashboard") {
  print @0 (account :Text) -> (pages :UInt32);
  show @1 (account :Text) -> (text :Text);
}
