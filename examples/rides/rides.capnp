@0xa50aa2aaa83437a2;

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("rides");

interface Dispatch $Troupe.service("rides.Dispatch") $Troupe.expose(true) $Troupe.timeout("15s") {
  # The public API. The gateway exposes no other service.

  book @0 (ride :Text, city :Text, km :UInt16) -> (cents :UInt64, error :Troupe.Error(UnknownCity))
      $Troupe.idempotency(idempotent) $Troupe.allow("claim:roles=rider");
  # Books a ride and returns its fare. The client chooses the id `ride`, so a retry cannot book a second ride.

  advance @1 (ride :Text, status :Status) -> ()
      $Troupe.idempotency(idempotent) $Troupe.allow("claim:roles=driver");
  # Sets the status to `accepted` or `finished`. The first driver who calls this method gets the ride.

  watch @2 (ride :Text, after :Status $Troupe.resumeAfter) -> (events :Troupe.Stream(Event))
      $Troupe.idempotency(readOnly) $Troupe.allow("user:*");
  # Streams the status of the caller's own ride until it is finished. A short-lived status may be skipped.

  cities @3 () -> (names :List(Text)) $Troupe.idempotency(readOnly) $Troupe.allow("anonymous");
  # Lists the cities with rides. It needs no token.
}

interface Ride $Troupe.service("rides.Ride") $Troupe.virtualActor $Troupe.timeout("15s") $Troupe.allow("user:*") {
  struct State {
    status @0 :Status;
    rider @1 :Text;
    driver @2 :Text $Troupe.optional;
    # Absent until a driver accepts the ride.
    cents @3 :UInt64;
  }

  book @0 (ride :Text $Troupe.affinityKey, city :Text, km :UInt16)
      -> (cents :UInt64, error :Troupe.Error(UnknownCity)) $Troupe.idempotency(idempotent);
  advance @1 (ride :Text $Troupe.affinityKey, status :Status) -> () $Troupe.idempotency(idempotent);
  watch @2 (ride :Text $Troupe.affinityKey, after :Status $Troupe.resumeAfter)
      -> (events :Troupe.Stream(Event)) $Troupe.idempotency(readOnly);
}

interface Pricing $Troupe.service("rides.Pricing") $Troupe.timeout("5s") $Troupe.allow("user:*") {
  quote @0 (city :Text, km :UInt16) -> (cents :UInt64, error :Troupe.Error(UnknownCity))
      $Troupe.idempotency(readOnly);
}

interface City $Troupe.service("rides.City") $Troupe.virtualActor $Troupe.timeout("15s") {
  # Has no $Troupe.allow for users, because hooks, timers and jobs call it without one.

  struct State {
    bookings @0 :UInt64;
    surchargePerKm @1 :UInt64;
    fencingToken @2 :UInt64;
  }

  tariff @0 (city :Text $Troupe.affinityKey) -> (centsPerKm :UInt64) $Troupe.idempotency(readOnly);
  countBooking @1 (city :Text $Troupe.affinityKey) -> ();
  reprice @2 (city :Text $Troupe.affinityKey, fencingToken :UInt64) -> () $Troupe.idempotency(idempotent);
  # Sets the surcharge from the number of bookings since the previous call.
}

enum Status {
  none @0;
  booked @1;
  accepted @2;
  finished @3;
}

struct Event {
  status @0 :Status $Troupe.position;
  driver @1 :Text;
}

struct UnknownCity {
  knownCities @0 :List(Text);
}
