// Optional fields, wrappers and maps, as the tools that read schemas at run time see them. They are declared
// in idl/troupe/annotations.capnp. A declaration that breaks the rules given there is treated as an ordinary
// field or struct, because a peer's schema may not have passed the code generator.
//
// All functions are thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include <capnp/dynamic.h>

#include "wire/annotations.hpp"

namespace troupe::reflection {

/// Returns true if the field is validly marked `$Troupe.optional`, so a null pointer means "absent".
bool may_be_absent(capnp::StructSchema::Field field);

/// Returns true if the field has a wrapper type and is not optional. Like a number, it then always has a
/// value.
bool is_plain_wrapper(capnp::StructSchema::Field field);

/// Like `wire::map_of`, but also returns nullopt if the values are AnyPointers or capabilities.
std::optional<wire::map_fields> typed_map_of(capnp::Type type);

/// Returns the value inside a wrapper. REQUIRES: `wire::wrapped_value` accepts the wrapper's type.
capnp::DynamicValue::Reader unwrap(const capnp::DynamicValue::Reader& wrapper);

/// The key of a map entry. A string points into the message.
using map_key = std::variant<bool, std::int64_t, std::uint64_t, std::string_view>;

/// Returns a key as JSON spells it, without quotes or escapes.
std::string key_text(const map_key& key);

/// A `Troupe.Map` in a message, with its keys sorted and its duplicates resolved.
struct map_index {
  /// Reads all keys. Throws `kj::Exception` if the message is malformed. REQUIRES: `typed_map_of` accepts the
  /// type of `map`.
  explicit map_index(capnp::DynamicStruct::Reader map);

  /// Returns the entry at one of the `positions`.
  capnp::DynamicStruct::Reader entry(capnp::uint position) const {
    return entries[position].as<capnp::DynamicStruct>();
  }

  wire::map_fields fields;
  capnp::DynamicList::Reader entries;        // includes duplicates
  std::map<map_key, capnp::uint> positions;  // of the last entry that has each key
};

}  // namespace troupe::reflection
