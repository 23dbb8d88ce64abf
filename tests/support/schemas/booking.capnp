@0xa7d3c9e15b82f461;
# Methods with typed errors, for the tests of the API and of the gateway.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("booking");

struct Error {
  # Named like the gateway's own error format, which must not replace it in the OpenAPI document.
  waitSeconds @0 :UInt32;
  reason @1 :Text;
}

struct OtherError {
  waitSeconds @0 :UInt32;
}

interface Desk $Troupe.service("booking.Desk") {
  book @0 (scenario :Text) -> (driver :Text, error :Troupe.Error(Error));
  follow @1 (items :UInt32, reasonBytes :UInt32 = 0) -> (positions :Troupe.Stream(Text), error :Troupe.Error(Error));
  report @2 (items :UInt32, positions :Troupe.Stream(Text)) -> (error :Troupe.Error(Error));

  # These call `book` and throw its error.
  relay @3 () -> (error :Troupe.Error(Error));
  relayAsOther @4 () -> (error :Troupe.Error(OtherError));
  relayUntyped @5 () -> (error :Text);
}
