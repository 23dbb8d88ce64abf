@0xb4e7a1d92c6f8035;
using Troupe = import "/troupe/annotations.capnp";

struct Reason {
  text @0 :Text;
}
struct Box(Of) {
  content @0 :Of;
}
interface Callback {
  run @0 ();
}
struct Remote {
  callback @0 :Callback;
}
struct Either {
  union {
    driver @0 :Text;
    error @1 :Troupe.Error(Reason);
  }
}

interface Desk $Troupe.service("booking.Desk") {
  misnamed @0 () -> (failure :Troupe.Error(Reason));
  twice @1 () -> (error :Troupe.Error(Reason), other :Troupe.Error(Reason));
  untyped @2 () -> (error :Troupe.Error);
  text @3 () -> (error :Troupe.Error(Text));
  boxed @4 () -> (error :Troupe.Error(Box(Text)));
  remote @5 () -> (error :Troupe.Error(Remote));
  either @6 () -> Either;
  parameter @7 (error :Troupe.Error(Reason));
}
