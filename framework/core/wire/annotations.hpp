// Reads the annotations of idl/troupe/annotations.capnp from a schema. The code generator and the reflection
// client both use these functions, so they always interpret a schema in the same way.
//
// The functions throw `kj::Exception` only if the schema message is malformed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

#include <troupe/method_traits.hpp>

namespace troupe::wire {

using annotation_list = capnp::List<capnp::schema::Annotation>::Reader;

struct schema_hash {
  std::size_t operator()(capnp::Schema type) const { return type.hashCode(); }
};

/// The name and id of an annotation. Annotations that set a method's call behavior, such as its timeout, are
/// described by `rpc::method_traits` instead.
struct known_annotation {
  std::string_view name;  // For example, "policy" for `$Troupe.policy`.
  std::uint64_t id;
};
inline constexpr known_annotation service_annotation{"service", 0xd9eb6aa6f10dbf6b};
inline constexpr known_annotation policy_annotation{"policy", 0xb5d3e9a1c7f40862};
inline constexpr known_annotation virtual_annotation{"virtualActor", 0xe3f7a9c15b2d8064};
inline constexpr known_annotation interleave_annotation{"interleave", 0xa7d04be1953c6f28};
inline constexpr known_annotation allow_annotation{"allow", 0xd1c8a57e3b9f2640};
inline constexpr known_annotation expose_annotation{"expose", 0xc4a97e52d08b61f3};
inline constexpr known_annotation affinity_annotation{"affinityKey", 0xc7e1f5a90b3d2846};
inline constexpr known_annotation cost_annotation{"cost", 0xb3e8d51c7a94f260};
inline constexpr known_annotation secret_annotation{"secret", 0xf2a6c48d19e7b053};
inline constexpr known_annotation position_annotation{"position", 0xbe80c9d9db3ad7e7};
inline constexpr known_annotation resume_annotation{"resumeAfter", 0xd8b263f893015a2f};
inline constexpr known_annotation optional_annotation{"optional", 0xa41c7e93d5b2f086};
inline constexpr known_annotation wrapper_annotation{"wrapper", 0xb7d92f4a61c8e350};
inline constexpr known_annotation zero_copy_only_annotation{"zeroCopyOnly", 0xc9e5b1837a4d6f02};
inline constexpr known_annotation version_annotation{"version", 0xd47b2e91c6a3f058};
inline constexpr known_annotation min_version_annotation{"minVersion", 0xe3a95c07b18d46f2};
inline constexpr known_annotation retention_annotation{"retention", 0xc1e84a7f30d96b25};
inline constexpr known_annotation http_annotation{"http", 0xd95c27e1b84a3f60};
inline constexpr known_annotation header_annotation{"header", 0xe8b14f6a2d97c035};
// The annotations of idl/troupe/protobuf.capnp.
inline constexpr known_annotation proto_http_annotation{"http", 0xa62e9d05c7f1b348};
inline constexpr known_annotation proto_name_annotation{"name", 0xa8c35e17f90d4b62};
inline constexpr known_annotation proto_uncommitted_annotation{"uncommitted", 0xa47c91e3d58b20f6};
inline constexpr known_annotation proto_number_annotation{"number", 0xe57b1d4c83a6f209};
inline constexpr known_annotation proto_encoding_annotation{"encoding", 0x9f2c64d8b0e7a135};
inline constexpr known_annotation proto_key_encoding_annotation{"keyEncoding", 0xd61b93f5c28a407e};
inline constexpr known_annotation proto_enum_annotation{"enum", 0x93d6f2b8417ce05a};
inline constexpr known_annotation proto_unknown_annotation{"unknown", 0xcb49e0a7d3158f26};
inline constexpr known_annotation proto_removed_annotation{"removed", 0xf71a85c2e96b3d40};
inline constexpr known_annotation proto_idempotency_annotation{"idempotencyLevel", 0xb2e8407d5fa1c693};
inline constexpr known_annotation proto_descriptors_annotation{"descriptors", 0x8e5c3a19b7d4f062};
/// The id of the struct `Troupe.Map`.
inline constexpr std::uint64_t map_id = 0xe1a6c3f8492b7d15;
/// The id of the marker interface `Troupe.Stream`.
inline constexpr std::uint64_t stream_id = 0xdb8741535e6fd749;
/// The id of the marker interface `Troupe.Error`.
inline constexpr std::uint64_t error_id = 0xc35d7a91e4b2f608;
/// The ids of the marker interfaces `Troupe.StateMap` and `Troupe.StateLog`.
inline constexpr std::uint64_t state_map_id = 0xa6f30d8c5e217b94, state_log_id = 0xf85c19e2b7d04a63;

/// Returns the value of the first annotation with this id, or nullopt if it is absent.
std::optional<capnp::schema::Value::Reader> find_annotation(annotation_list annotations, std::uint64_t id);
/// Returns the annotation's string value, or nullopt if it is absent or not a string. The view points into
/// the schema.
std::optional<std::string_view> text_annotation(annotation_list annotations, std::uint64_t id);
/// Returns true if the annotation occurs more than once.
bool is_repeated(annotation_list annotations, std::uint64_t id);

/// Returns the load-balancing policy that an interface declares, `rpc::owner_policy` for virtual actors, or
/// an empty string if it declares none.
std::string_view declared_policy(annotation_list interface_annotations);

/// Returns the item type of a stream field, or nullopt if the field is not a stream.
std::optional<capnp::Type> item_type(capnp::StructSchema::Field field);
/// Returns the struct `T` of a field of type `Troupe.Error(T)`, or nullopt for any other field.
std::optional<capnp::StructSchema> error_type(capnp::StructSchema::Field field);
/// Returns the error type that a method declares among its `results`, or nullopt if it declares none.
std::optional<capnp::StructSchema> declared_error_type(capnp::StructSchema results);

/// Returns true if the field has `$Troupe.optional`.
bool is_optional(capnp::StructSchema::Field field);
/// Returns the field `value` of a `$Troupe.wrapper` struct, or the number in a `$Proto.enum` struct. Returns
/// nullopt for any other type, and for a struct that breaks the annotation's rules.
std::optional<capnp::StructSchema::Field> wrapped_value(capnp::Type type);

/// Returns true for a valid `$Proto.enum` struct, whose fields after the first are the enum's values.
bool is_proto_enum(capnp::Type type);
/// Returns the `$Proto.number` of a field or an enum value, or nullopt if it has none.
std::optional<std::int32_t> proto_number(capnp::StructSchema::Field field);
/// Returns true if a field, a union or a method has `$Proto.removed`.
bool is_removed(annotation_list annotations);
/// Returns true for a field that applications and users do not see: one that was removed from a .proto file,
/// or the one that holds unknown protobuf fields.
bool is_hidden(capnp::StructSchema::Field field);
/// Returns true for an imported message, whose first pointer holds its unknown fields as protobuf.
bool is_proto_message(capnp::StructSchema type);
/// Returns the fields that are not hidden.
std::vector<capnp::StructSchema::Field> visible_fields(capnp::StructSchema type);

/// The fields through which a `Troupe.Map` is read and written.
struct map_fields {
  capnp::StructSchema::Field entries;
  capnp::StructSchema::Field key;    // of an entry
  capnp::StructSchema::Field value;  // of an entry
};
/// Returns the fields of a `Troupe.Map`. Returns nullopt for any other type, for a map whose key type is not
/// allowed, and for a struct that has only the id of `Troupe.Map`.
std::optional<map_fields> map_of(capnp::Type type);

/// Returns the id of the declaration named `State` in a virtual actor's interface, or 0 if it is absent.
std::uint64_t state_id_of(capnp::schema::Node::Reader interface);
/// Returns the `$Troupe.version` of an actor's state, or 0.
std::uint32_t state_version(const std::optional<capnp::StructSchema>& state);
/// Returns its `$Troupe.minVersion`, or 0.
std::uint32_t min_state_version(const std::optional<capnp::StructSchema>& state);

/// A `Troupe.StateMap` or `Troupe.StateLog`.
struct collection_field {
  capnp::StructSchema::Field field;
  std::uint16_t slot;              // identifies the collection in the store
  std::optional<capnp::Type> key;  // empty for a log
  capnp::Type value;
};
std::vector<collection_field> collections_of(capnp::StructSchema state);

/// The result of `read_traits`: a method's call settings (traits), such as its timeout and idempotency. An
/// annotation on the method overrides one on its interface, which overrides the default. An invalid value is
/// ignored and reported in one of the error lists.
struct parsed_traits {
  rpc::method_traits traits;
  /// Error messages, grouped by where the annotation is written. Each starts with the annotation's name.
  std::vector<std::string> interface_errors;
  std::vector<std::string> method_errors;
};
parsed_traits read_traits(annotation_list interface_annotations, annotation_list method_annotations,
                          bool is_virtual_actor = false);

}  // namespace troupe::wire
