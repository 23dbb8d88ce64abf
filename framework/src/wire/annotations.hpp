// What the annotations of idl/troupe/annotations.capnp say in a schema, as values. The only reader of them:
// the schema compiler's plugin and calls by reflection stand on it, so they cannot come apart.
//
// Readers here throw no exception of their own; a message that makes no sense throws kj::Exception, as
// everywhere.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

#include <troupe/rpc/method_traits.hpp>

namespace troupe::wire {

using annotation_list = capnp::List<capnp::schema::Annotation>::Reader;

/// An annotation that is none of rpc::declared_traits(), which callers act on.
struct known_annotation {
  std::string_view name;  // "policy", as in $Troupe.policy
  std::uint64_t id;
};
inline constexpr known_annotation service_annotation{"service", 0xd9eb6aa6f10dbf6b};
inline constexpr known_annotation policy_annotation{"policy", 0xb5d3e9a1c7f40862};
inline constexpr known_annotation virtual_annotation{"virtualActor", 0xe3f7a9c15b2d8064};
inline constexpr known_annotation allow_annotation{"allow", 0xd1c8a57e3b9f2640};
inline constexpr known_annotation affinity_annotation{"affinityKey", 0xc7e1f5a90b3d2846};
inline constexpr known_annotation secret_annotation{"secret", 0xf2a6c48d19e7b053};
inline constexpr known_annotation position_annotation{"position", 0xbe80c9d9db3ad7e7};
inline constexpr known_annotation resume_annotation{"resumeAfter", 0xd8b263f893015a2f};
/// Of the marker `Stream`, which stands beside them.
inline constexpr std::uint64_t stream_id = 0xdb8741535e6fd749;

/// The first of that id; none where there is none.
std::optional<capnp::schema::Value::Reader> find_annotation(annotation_list in, std::uint64_t id);
/// Its text; none where it is not there or is no text. A view of the schema.
std::optional<std::string_view> text_annotation(annotation_list in, std::uint64_t id);
/// More often than once?
bool is_repeated(annotation_list in, std::uint64_t id);

/// The name of the policy that an interface declares, rpc::owner_policy too; empty: none.
std::string_view declared_policy(annotation_list of_interface);

/// Of a field that is a stream: what its items are. None for any other field.
std::optional<capnp::Type> item_type(capnp::StructSchema::Field of);

/// The traits that a method's own annotations declare, else those of the interface that declares it, else the
/// defaults. What is wrong leaves the next of these.
struct declaration_of_traits {
  rpc::method_traits traits;
  /// Whole sentences that begin with the annotation's name, by where it is said.
  std::vector<std::string> problems_of_interface;
  std::vector<std::string> problems_of_method;
};
declaration_of_traits read_traits(annotation_list of_interface, annotation_list of_method);

}  // namespace troupe::wire
