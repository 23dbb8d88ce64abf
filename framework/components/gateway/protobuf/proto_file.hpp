// The model of the .proto file of a service. It links each protobuf message and field to the Cap'n Proto
// declaration that it stands for. The descriptor, the text of the file, the conversion of messages and
// `troupe idl check` all work from this model, so the rules of the mapping are applied only by `map_service`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "gateway/protobuf/service_mapping.hpp"
#include "reflection/type_table.hpp"

namespace troupe::protobuf {

struct proto_type;

/// How an integer is written: as for `int32`, `sint32` or `fixed32`.
enum class integer_encoding : std::uint8_t { varint, zigzag, fixed };

/// The type of a singular field, or of the elements of a repeated field.
struct value_type {
  capnp::Type source;
  const proto_type* named = nullptr;  // null for a scalar
  /// True if the Cap'n Proto value is a `$Troupe.wrapper` struct. `source` is then the type inside it.
  bool is_wrapped = false;
  integer_encoding integers = integer_encoding::varint;
  bool requires_utf8 = true;  // false for a string of proto2

  bool is_message() const { return named != nullptr && !source.isEnum(); }
};

enum class field_label : std::uint8_t { none, optional, repeated, oneof_member };

struct proto_field {
  std::string name{};
  std::string json_name{};
  std::uint32_t number = 0;
  field_label label = field_label::none;
  value_type type{};
  capnp::StructSchema::Field source{};  // unset for the field of a list wrapper
  bool is_group = false;
  /// True if the schema gives the field a default other than zero, empty or null.
  bool has_default = false;
  /// True if the field stands for a `Troupe.Stream`. `type` is then the type of one item.
  bool is_stream = false;
  /// Set for a `map<K, V>`. As in protobuf's descriptors, that is a repeated field of this message type.
  proto_type* map_entry = nullptr;
  const reflection::field_entry* entry = nullptr;      // of `source`
  const reflection::type_entry* item_entry = nullptr;  // set if `is_stream`

  // The other members differ from their defaults only in an imported message.
  bool is_packed = true;
  bool is_required = false;
  std::uint32_t oneof_index = 0;  // for a member of a oneof, the position of the oneof in its message
};

/// A message or an enum.
struct proto_type {
  enum class form : std::uint8_t {
    structure,        // a struct, a group, or the parameters or results of a method
    list_wrapper,     // a message whose only field is repeated
    map_wrapper,      // a message whose only field is a map
    map_entry,        // the implicit message of a map field, with the fields `key` and `value`
    optional_member,  // a message whose only field is an optional member of the enclosing struct's union
    empty,            // the message `Void`, or a message that only encloses other types
    enumeration,
  };

  form kind = form::empty;
  std::string name{};                             // relative to the package, such as "CartTypes.Order.Line"
  capnp::Schema source{};                         // set for a structure, a map entry and an enumeration
  const reflection::type_entry* entry = nullptr;  // of `source`, if that is a struct
  std::vector<proto_field> fields{};              // sorted by number
  std::string oneof_name{};                       // empty if no field is a member of a oneof
  std::vector<std::string> values{};              // the names of an enum's values, indexed by number
  std::vector<const proto_type*> nested{};        // excludes map entries
  /// True if a .proto file defines the message. Protobuf's rule then applies that a field with the wrong wire
  /// type is unknown. In any other message, such a field shows that the client has a different definition.
  bool is_imported = false;
  bool has_required_fields = false;
  std::optional<capnp::uint> unknown_fields{};  // the index of the field with `$Proto.unknown`

  bool is_enum() const { return kind == form::enumeration; }
  /// Returns true if each field stands for a field of the Cap'n Proto struct that the message stands for.
  bool has_struct_fields() const {
    return kind == form::structure || kind == form::map_entry || kind == form::optional_member;
  }
  /// Returns the last component of `name`.
  std::string short_name() const { return name.substr(name.rfind('.') + 1); }
  /// Returns null if the message has no such field.
  const proto_field* find_field(std::uint32_t number) const;
  /// Returns the fields in the order of their declaration in the file: by number, except that the members of
  /// the oneof follow its first member.
  std::vector<const proto_field*> declared_fields() const;
};

/// In an imported method, each message of a stream is one item, so `request_item` and `response_item` are
/// null.
struct proto_method {
  std::string name;
  const reflection::method_view* source = nullptr;
  const proto_type* request = nullptr;
  const proto_type* response = nullptr;
  const proto_type* error_type = nullptr;      // null if the method has no typed error
  const proto_field* request_item = nullptr;   // null unless the method takes a stream
  const proto_field* response_item = nullptr;  // null unless the method returns a stream
};

/// Can be moved but not copied, because its parts point to each other.
struct proto_file {
  proto_file() = default;
  proto_file(proto_file&&) = default;
  proto_file& operator=(proto_file&&) = default;

  std::string name;     // such as "shop/cart.proto"
  std::string package;  // may be empty
  std::string service;  // without the package
  std::vector<proto_method> methods;
  std::deque<proto_type> types;
  std::vector<const proto_type*> top_level;
  std::vector<unmapped_element> unmapped;
  /// Set for an imported service. It has no file of its own, so the names above are empty, `top_level` is
  /// empty, and the names of the types are fully qualified.
  std::shared_ptr<const descriptor_set> imported_descriptors;

  /// Prepends the package to a name.
  std::string qualify(const std::string& relative) const {
    return package.empty() ? relative : package + "." + relative;
  }
};

/// Applies the mapping. `methods` must outlive the result. Returns `invalid_argument` if the name `service`
/// is not valid in a .proto file, if the file would be too large or too deeply nested, or if an imported
/// schema does not match its descriptors.
result<proto_file> map_service(const std::string& service, std::span<const reflection::method_view> methods);

/// Thrown within `map_service` if the service cannot be mapped at all.
struct unmappable_service {
  std::string reason;
};

/// The part of `map_service` for imported services. The schema may be untrusted. Throws `unmappable_service`
/// if it does not match its descriptors. REQUIRES: the first of the `methods` has descriptors.
proto_file map_imported_service(const std::string& service, std::span<const reflection::method_view> methods);

/// Returns the type as it is written in a .proto file, such as "uint32", "CartTypes.Item" or
/// "map<string, bool>".
std::string type_text(const value_type& type);

/// Returns the name by which reports refer to a field of `parent`, such as "Item.owner". For a parameter or a
/// result, the name starts with `list_name`, which is "shop.Cart.add" or "shop.Cart.add -> ".
std::string field_location(capnp::Schema parent, const std::string& list_name, const std::string& field);

}  // namespace troupe::protobuf
