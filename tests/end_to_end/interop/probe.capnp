@0xf3b8c61d2a7e9405;
# The service that the interoperability tests call. probe_server.cpp implements it. After a change, regenerate
# probe.proto with `troupe idl proto`.

using Troupe = import "/troupe/annotations.capnp";
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("interop");

interface Probe $Troupe.service("interop.Probe") $Troupe.expose(true) $Troupe.idempotency(readOnly)
    $Troupe.timeout("1m") {
  echo @0 (text :Text, data :Data, number :Int64, delayMillis :UInt32)
      -> (text :Text, data :Data, number :Int64, attempt :UInt32) $Troupe.idempotency(idempotent);
  inspect @1 (key :Text) -> (value :Text, caller :Text, remainingMillis :Int64);
  # Returns the metadata value of `key`, and the request's caller and deadline. Echoes all values in the response's
  # metadata.
  fail @2 (code :UInt32, message :Text) -> (error :Troupe.Error(Problem));
  count @3 (id :Text, last :UInt64, after :UInt64 $Troupe.resumeAfter, pauseMillis :UInt32, failAtEnd :Bool)
      -> (ticks :Troupe.Stream(Tick), error :Troupe.Error(Problem));
  # Streams the numbers after `after`, up to `last`, and pauses after each one.
  join @4 (separator :Text, words :Troupe.Stream(Text)) -> (text :Text);
  chat @5 (prefix :Text, lines :Troupe.Stream(Text)) -> (greeting :Text, replies :Troupe.Stream(Text));
  # Replies to each line with `prefix` and the line.
  hold @6 (id :Text) -> ();
  # Ends only if it is cancelled.
  isRunning @7 (id :Text) -> (running :Bool);
  # Returns whether this replica is running a handler of `count` or `hold` for `id`.
  hidden @8 () -> () $Troupe.expose(false);
}

struct Tick {
  number @0 :UInt64 $Troupe.position;
  node @1 :Text;
}

struct Problem {
  reason @0 :Text;
}
