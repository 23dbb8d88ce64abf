@0xe4c1a97b52d3f086;
using Troupe = import "/troupe/annotations.capnp";

interface Books $Troupe.service("shop.Books") {
  verb @0 () -> () $Troupe.http("FETCH /books");
  unsafeGet @1 () -> () $Troupe.http("GET /books");
  typo @2 (id :Text) -> () $Troupe.http("POST /books/{book}");
  reserved @3 () -> () $Troupe.http("POST /api/books, POST /shop.Books/verb");
  malformed @4 (id :Text) -> () $Troupe.http("POST /books/{id");
  first @5 (id :Text) -> () $Troupe.http("PUT /books/{id}");
  second @6 (name :Text) -> () $Troupe.http("PUT /books/{name}");
  list @7 (ids :List(Text)) -> () $Troupe.http("POST /lists/{ids}");
  unrouted @8 (key :Text $Troupe.header("x-key")) -> ();
  token @9 (key :Text $Troupe.header("Authorization")) -> () $Troupe.http("POST /tokens");
  lines @10 (lines :Troupe.Stream(Text)) -> () $Troupe.http("POST /lines");
}

interface Offers $Troupe.service("shop.Offers") {
  steal @0 () -> () $Troupe.http("PUT /books/newest");
}
