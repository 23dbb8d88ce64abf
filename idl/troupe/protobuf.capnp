@0xd4f07b39a6c1e825;
# Annotations that tie a schema to the .proto files from which `troupe idl import` has generated it. Import them with
#
#   using Proto = import "/troupe/protobuf.capnp";
#
# The importer writes and updates these annotations, so do not edit them. See
# framework/docs/reference/protobuf-import.md.

using Cxx = import "/capnp/c++.capnp";
using Troupe = import "/troupe/annotations.capnp";
$Cxx.namespace("troupe::annotations::protobuf");
$Troupe.zeroCopyOnly;

annotation name @0xa8c35e17f90d4b62 (file, struct, method) :Text;
# The path of a .proto file, the full name of a message, such as "shop.Order", or the name of a method, such as
# "GetOrder".

annotation uncommitted @0xa47c91e3d58b20f6 (file) :Void;
# Marks a schema that the build has imported without a previous schema. Its fields can move in the next build, so
# Troupe refuses to store its types, and to use them in a schema that is kept.

annotation number @0xe57b1d4c83a6f209 (field) :Int32;
# The number of a field or an enum value.

annotation encoding @0x9f2c64d8b0e7a135 (field) :Text;
# The encoding of an integer, or of the integers in a list or in the values of a map: "zigzag" for `sint32` and `sint64`,
# or "fixed" for `fixed32`, `sfixed64` and the like. Without it, an integer is a plain varint.

annotation keyEncoding @0xd61b93f5c28a407e (field) :Text;
# The same for the keys of a map.

annotation enum @0x93d6f2b8417ce05a (struct) :Text;
# Marks the struct that stands for the enum with this full name. A Cap'n Proto enum has only 16 bits, and could not hold
# a value that the schema does not know. The struct's first field is an Int32 that holds the number. Each other field
# is Void, and only names a value. Like a `$Troupe.wrapper`, the struct appears only in the schema: it is an
# `enum class` in C++, and a name in JSON.

annotation unknown @0xcb49e0a7d3158f26 (field) :Void;
# Marks the Data field that holds the fields of a message that the schema does not know, in protobuf's wire format.

annotation removed @0xf71a85c2e96b3d40 (field, union, method) :Void;
# Marks the placeholder of a field, oneof or method that was deleted from the .proto file. It keeps the ordinal in use.

annotation idempotencyLevel @0xb2e8407d5fa1c693 (method) :Void;
# States that the method's `$Troupe.idempotency` comes from the .proto file, so the next import replaces it.

annotation http @0xa62e9d05c7f1b348 (method) :Text;
# The method's `google.api.http` option, in the syntax of `$Troupe.http`.

annotation descriptors @0x8e5c3a19b7d4f062 (interface) :Data;
# A `google.protobuf.FileDescriptorSet` with the service's file and all files that it imports, imports first.
