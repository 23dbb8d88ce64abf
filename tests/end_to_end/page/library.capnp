@0xc41f7e0b9a3d5268;
# Services that give the dashboard's test something to show. library.cpp implements them.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("library");

interface Desk $Troupe.service("library.Desk") $Troupe.timeout("5s") $Troupe.idempotency(readOnly) {
  find @0 (title :Text) -> () $Troupe.hedgeOnStall(false);
  # Logs the title unless it is empty, and calls `Shelf.look`. It is not hedged, so that a pause on a busy machine does
  # not add an attempt to its trace.

  wait @1 () -> ();
  # Takes 300 ms. The service admits only a few requests at a time.
}

interface Shelf $Troupe.service("library.Shelf") $Troupe.timeout("5s") $Troupe.idempotency(readOnly) {
  look @0 (title :Text) -> ();
  # If the title starts with "missing", fails with NOT_FOUND and the title as the message. If it starts with "stuck",
  # the first attempt does not respond.
}

interface Book $Troupe.service("library.Book") $Troupe.virtualActor $Troupe.timeout("15s") {
  borrow @0 (title :Text $Troupe.affinityKey, reader :Text) -> ();
  # Saves the reader, and sets a reminder named after the reader.

  struct State {
    reader @0 :Text;
  }
}
