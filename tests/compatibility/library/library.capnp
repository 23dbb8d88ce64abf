@0xc4b1f0d39e7a5521;
# The recorded stores contain these types, so only add to them.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("library");

struct Book {
  title @0 :Text;
}

interface Shelf $Troupe.service("library.Shelf") $Troupe.virtualActor $Troupe.timeout("30s") {
  put @0 (shelf :UInt64 $Troupe.affinityKey, title :Text) -> ();
  # Adds a book, and publishes it to the topic of the shelf. Fails if the shelf is closed.
  clear @1 (shelf :UInt64 $Troupe.affinityKey) -> ();
  # Removes the books, but keeps the history.
  setClosed @2 (shelf :UInt64 $Troupe.affinityKey, isClosed :Bool) -> ();
  send @3 (shelf :UInt64 $Troupe.affinityKey, to :UInt64, title :Text, seconds :UInt32) -> ();
  # Puts a book on another shelf with a durable message, after a delay.
  remind @4 (shelf :UInt64 $Troupe.affinityKey, title :Text, seconds :UInt32) -> ();
  # Puts a book on this shelf with a reminder.
  read @5 (shelf :UInt64 $Troupe.affinityKey) -> (books :List(Text), history :List(Text))
      $Troupe.idempotency(readOnly);

  struct State {
    isClosed @0 :Bool;
    books @1 :Troupe.StateMap(Text, Book);
    history @2 :Troupe.StateLog(Book);
  }
}

interface Desk $Troupe.service("library.Desk") $Troupe.timeout("30s") {
  # Calls the actors with generated clients.

  put @0 (shelf :UInt64, title :Text) -> ();
  follow @1 (shelf :UInt64, last :Text) -> (books :Troupe.Stream(Book)) $Troupe.idempotency(readOnly);
  # Streams the topic of a shelf from its start, up to the book with the title `last`.
}
