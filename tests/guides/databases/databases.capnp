@0xee7b8b1fb57eb406;
# The services that framework/docs/guides/databases.md uses.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::databases");

interface Users $Troupe.service("docs.Users") $Troupe.timeout("30s") {
  name @0 (id :UInt64) -> (name :Text);
  rename @1 (id :UInt64, name :Text) -> ();
}

interface Pages $Troupe.service("docs.Pages") $Troupe.timeout("30s") {
  fetch @0 (url :Text) -> (body :Text);
}

interface Visits $Troupe.service("docs.Visits") $Troupe.timeout("30s") {
  count @0 (page :Text) -> (total :Int64);
}
