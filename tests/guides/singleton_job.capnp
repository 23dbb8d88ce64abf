@0xdce71397713b511a;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::singleton_job");

interface Billing $Troupe.service("docs.Billing") $Troupe.timeout("1m") {
  sendInvoices @0 (token :UInt64) -> ();
}
