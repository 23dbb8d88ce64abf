@0xc27f5e9b31d8a460;
# Methods with their own routes, for routes_test.cpp and framework/docs/guides/http-routes.md.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("routes");

enum Shelf { fiction @0; poetry @1; }
struct Book { id @0 :Text; title @1 :Text; }

interface Library $Troupe.service("routes.Library") $Troupe.expose(true) $Troupe.timeout("20s") {
  get @0 (id :Text, shelf :Shelf, tags :List(Text), isLent :Bool, limit :UInt8) -> (summary :Text)
      $Troupe.http("GET /books/{id}") $Troupe.idempotency(readOnly);
  update @1 (book :Book, note :Text) -> (book :Book, note :Text)
      $Troupe.http("PUT /books/{book.id} body=book response=book");
  notify @2 (payload :Data, signature :Text $Troupe.header("x-signature")) -> ()
      $Troupe.http("POST /webhooks/payments") $Troupe.allow("anonymous");
  cover @3 (id :Text) -> (image :Data, type :Text $Troupe.header("content-type"))
      $Troupe.http("GET /books/{id}/cover") $Troupe.idempotency(readOnly);
  download @4 (path :Text) -> (chunks :Troupe.Stream(Data), type :Text $Troupe.header("content-type"))
      $Troupe.http("GET /files/{path=**}") $Troupe.idempotency(readOnly);
  upload @5 (path :Text, chunks :Troupe.Stream(Data)) -> (size :UInt32) $Troupe.http("PUT /files/{path=**}");
  newest @6 () -> (title :Text) $Troupe.http("GET /books/newest, GET /api/v1/newest") $Troupe.idempotency(readOnly);
  burn @7 (id :Text) -> () $Troupe.http("DELETE /books/{id}, POST /books/{id}:burn") $Troupe.allow("operator:*");
  audit @8 () -> () $Troupe.http("POST /audit") $Troupe.expose(false);
}
