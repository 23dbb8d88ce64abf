# The services of the hotel application. Through a gateway, `Frontend` matches the service in ../grpc/hotel.proto.
@0xd1c8e6a47b35f902;

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("hotel");

struct Location {
  latitude @0 :Float64;
  longitude @1 :Float64;
}

struct Stay {
  checkIn @0 :UInt32;
  checkOut @1 :UInt32;
}

struct Hotel {
  id @0 :UInt32;
  name @1 :Text;
  phone @2 :Text;
  description @3 :Text;
  address @4 :Text;
  location @5 :Location;
  stars @6 :UInt32;  # since version 2
}

struct RatePlan {
  hotel @0 :UInt32;
  roomType @1 :Text;
  totalCents @2 :UInt32;
}

struct Credentials {
  user @0 :Text;
  password @1 :Text;
}

struct Booking {
  reference @0 :Text;
  hotel @1 :UInt32;
  stay @2 :Stay;
}

enum Criterion { distance @0; rating @1; price @2; }

interface Frontend $Troupe.service("hotel.Frontend") $Troupe.timeout("15s") $Troupe.expose(true) {
  search @0 (location :Location, stay :Stay) -> (hotels :List(Hotel)) $Troupe.idempotency(readOnly);
  recommend @1 (location :Location, criterion :Criterion) -> (hotels :List(Hotel)) $Troupe.idempotency(readOnly);
  login @2 (credentials :Credentials) -> () $Troupe.idempotency(readOnly);
  reserve @3 (credentials :Credentials, booking :Booking) -> (room :UInt32);
}

interface Search $Troupe.service("hotel.Search") $Troupe.timeout("15s") {
  nearby @0 (location :Location, stay :Stay) -> (ids :List(UInt32)) $Troupe.idempotency(readOnly);
}

interface Geo $Troupe.service("hotel.Geo") $Troupe.timeout("15s") {
  nearby @0 (location :Location) -> (ids :List(UInt32)) $Troupe.idempotency(readOnly);
}

interface Rate $Troupe.service("hotel.Rate") $Troupe.timeout("15s") {
  get @0 (ids :List(UInt32), stay :Stay) -> (plans :List(RatePlan)) $Troupe.idempotency(readOnly);
}

interface Profile $Troupe.service("hotel.Profile") $Troupe.timeout("15s") {
  get @0 (ids :List(UInt32)) -> (hotels :List(Hotel)) $Troupe.idempotency(readOnly);
}

interface Recommendation $Troupe.service("hotel.Recommendation") $Troupe.timeout("15s") {
  get @0 (location :Location, criterion :Criterion) -> (ids :List(UInt32)) $Troupe.idempotency(readOnly);
}

interface User $Troupe.service("hotel.User") $Troupe.timeout("15s") {
  check @0 (credentials :Credentials) -> () $Troupe.idempotency(readOnly);
}

interface Reservation $Troupe.service("hotel.Reservation") $Troupe.timeout("15s") {
  available @0 (ids :List(UInt32), stay :Stay) -> (ids :List(UInt32)) $Troupe.idempotency(readOnly);
  book @1 (booking :Booking) -> (room :UInt32);
}
