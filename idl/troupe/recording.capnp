@0xd52b192f0cc656a1;
# Calls as a node has executed them (framework/docs/traffic.md).
#
# The file of `troupe record` is one Recording, then any number of RecordedCall, in no order: each a message in Cap'n
# Proto's standard framing, not packed.

using Cxx = import "/capnp/c++.capnp";
using Schema = import "/capnp/schema.capnp";
$Cxx.namespace("troupe::admin");

struct Recording {
  format @0 :UInt64;
  # The id of this struct.
  service @1 :Text;
  sampleOneIn @2 :UInt32;
  # Of so many calls one was recorded.
  replicas @3 :List(Text);
  # The names of the nodes.

  interfaceId @4 :UInt64;
  nodes @5 :List(Schema.Node);
  # The service's schema, as Admin.describe has it.
}

struct RecordedCall {
  # Neither its metadata nor the text of its error: no schema says what is secret there.

  caller @0 :UInt64;
  call @1 :UInt64;
  # The two halves of its name. A call that two replicas have executed is there twice.

  interfaceId @2 :UInt64;
  ordinal @3 :UInt16;
  # Its method.

  code @4 :UInt16;
  params @5 :AnyPointer;
  results @6 :AnyPointer;
  # Without what is $Troupe.secret. There are results where the code is 0.

  arrivedNanos @7 :UInt64;
  # Since its node began to record.
  timeoutNanos @8 :UInt64;
  # From then to its deadline.
  executionNanos @9 :UInt64;
  suspendedNanos @10 :UInt64;
  # Its handler's first and last turn, and the time between them.

  workers @11 :UInt16;
  # How many requests its replica works on at once.
  replica @12 :UInt16;
  # In a file: its place in Recording.replicas.
}

struct RecordedItem {
  union {
    call @0 :RecordedCall;
    missed @1 :UInt64;
    # So many more should be here: they were too long or unreadable, or the reader was too slow.
  }
}
