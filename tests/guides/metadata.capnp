@0xc47e2b90d15a86f3;
# The schema for framework/docs/guides/metadata.md. metadata_services.hpp implements it.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("guides::metadata");

interface Library $Troupe.service("town.Library") $Troupe.expose(true) {
  find @0 (title :Text) -> (shelf :UInt32) $Troupe.idempotency(readOnly);
  # Knows only "Emma".
  browse @1 (after :UInt64 $Troupe.resumeAfter, last :UInt64) -> (books :Troupe.Stream(Book))
      $Troupe.idempotency(readOnly);
  # Sends one book per second, and fails instead of sending book 3.
  donate @2 (titles :Troupe.Stream(Text)) -> (count :UInt32);
  # Sends its headers after the first title.
  search @3 (words :Troupe.Stream(Text)) -> (titles :Troupe.Stream(Text));
  # Reads the first word before it sends its headers.
  relay @4 (words :Troupe.Stream(Text)) -> (titles :Troupe.Stream(Text));
  # Echoes the words like a proxy, without knowing their type. It stops after two seconds.
  label @5 (key :Text, value :Data) -> ();
  # Adds the arguments as a trailer, and then fails.
  inspect @6 (key :Text) -> (values :List(Data), hasDeadline :Bool);
  refer @7 (title :Text) -> ();
  # Calls `find`, and fails with its error.
}

interface Loans $Troupe.service("town.Loans") $Troupe.virtualActor {
  borrow @0 (reader :Text $Troupe.affinityKey) -> ();
}

struct Book {
  number @0 :UInt64 $Troupe.position;
}
