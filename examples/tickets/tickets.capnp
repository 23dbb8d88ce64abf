@0xd1f0a7c3b5e94821;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("tickets");

enum SeatStatus { free @0; held @1; sold @2; }
struct Seat { status @0 :SeatStatus; order @1 :Text; }
struct SeatChange { position @0 :UInt64 $Troupe.position; seat @1 :Text; status @2 :SeatStatus; }
struct Hold { seats @0 :List(Text); }
struct SeatsTaken { seats @0 :List(Text); }

interface Event $Troupe.service("tickets.Event") $Troupe.virtualActor {
  struct State {
    centsPerSeat @0 :UInt32;
    seats @1 :Troupe.StateMap(Text, Seat);
    holds @2 :Troupe.StateMap(Text, Hold);
    changes @3 :Troupe.StateLog(SeatChange) $Troupe.retention(maxItems = 10000);
  }

  create @0 (event :Text $Troupe.affinityKey, centsPerSeat :UInt32, rows :UInt8, columns :UInt8) -> ()
      $Troupe.http("PUT /events/{event}") $Troupe.expose(true) $Troupe.allow("claim:roles=organizer");
  seatMap @1 (event :Text $Troupe.affinityKey) -> (free :List(Text), taken :List(Text), position :UInt64)
      $Troupe.http("GET /events/{event}/seats") $Troupe.idempotency(readOnly)
      $Troupe.expose(true) $Troupe.allow("anonymous user:*");
  watch @2 (event :Text $Troupe.affinityKey, after :UInt64 $Troupe.resumeAfter) -> (changes :Troupe.Stream(SeatChange))
      $Troupe.http("GET /events/{event}/changes") $Troupe.idempotency(readOnly)
      $Troupe.expose(true) $Troupe.allow("anonymous user:*");

  # Only orders use these methods.
  hold @3 (event :Text $Troupe.affinityKey, order :Text, seats :List(Text))
      -> (cents :UInt64, error :Troupe.Error(SeatsTaken));
  sell @4 (event :Text $Troupe.affinityKey, order :Text, seats :List(Text)) -> ();
  release @5 (event :Text $Troupe.affinityKey, order :Text) -> ();
}

enum Status { none @0; held @1; charging @2; selling @3; paid @4; refunding @5; refunded @6; declined @7; expired @8; }

interface Order $Troupe.service("tickets.Order") $Troupe.virtualActor {
  struct State {
    status @0 :Status;
    user @1 :Text;
    event @2 :Text;
    seats @3 :List(Text);
    cents @4 :UInt64;
    card @5 :Text $Troupe.secret;
  }

  place @0 (order :Text $Troupe.affinityKey, event :Text, seats :List(Text))
      -> (cents :UInt64, error :Troupe.Error(SeatsTaken))
      $Troupe.http("PUT /orders/{order}") $Troupe.expose(true) $Troupe.allow("user:*");
  pay @1 (order :Text $Troupe.affinityKey, card :Text $Troupe.secret) -> ()
      $Troupe.http("POST /orders/{order}/payment") $Troupe.expose(true) $Troupe.allow("user:*");
  get @2 (order :Text $Troupe.affinityKey) -> (status :Status)
      $Troupe.http("GET /orders/{order}") $Troupe.idempotency(readOnly) $Troupe.expose(true) $Troupe.allow("user:*");
  ticket @3 (order :Text $Troupe.affinityKey) -> (csv :Data, type :Text $Troupe.header("content-type"))
      $Troupe.http("GET /orders/{order}/ticket.csv") $Troupe.idempotency(readOnly)
      $Troupe.expose(true) $Troupe.allow("user:*");

  # The other steps of the checkout.
  paymentDecided @4 (order :Text $Troupe.affinityKey, hasSucceeded :Bool) -> ();
  saleDecided @5 (order :Text $Troupe.affinityKey, isSold :Bool) -> ();
  holdExpired @6 (order :Text $Troupe.affinityKey) -> ();
}

enum ChargeStatus { pending @0; succeeded @1; declined @2; }

interface Payments $Troupe.service("tickets.Payments") $Troupe.timeout("5s") $Troupe.idempotency(idempotent) {
  # The payment provider's API. The order is the idempotency key, so repeating a charge only returns its status.
  charge @0 (order :Text, cents :UInt64, card :Text $Troupe.secret) -> (status :ChargeStatus);
  refund @1 (order :Text) -> ();
}

interface Web $Troupe.service("tickets.Web") $Troupe.timeout("20s") $Troupe.expose(true)
    $Troupe.allow("anonymous user:*") {
  paymentWebhook @0 (payload :Data, signature :Text $Troupe.header("x-signature")) -> ()
      $Troupe.http("POST /webhooks/payments") $Troupe.idempotency(idempotent);
  page @1 (event :Text) -> (html :Data, type :Text $Troupe.header("content-type"))
      $Troupe.http("GET /events/{event}/page") $Troupe.idempotency(readOnly);
  script @2 () -> (code :Data, type :Text $Troupe.header("content-type"))
      $Troupe.http("GET /static/seats.js") $Troupe.idempotency(readOnly);
}
