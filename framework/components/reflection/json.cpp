#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <capnp/schema.capnp.h>
#include <kj/debug.h>
#include <kj/exception.h>

#include <troupe/reflection/json.hpp>

#include "base/did_you_mean.hpp"
#include "base/json_writer.hpp"
#include "base/strings.hpp"
#include "reflection/json_document.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "reflection/value_targets.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

namespace schema = capnp::schema;
using json_value = json_document::value;
using json_kind = json_document::kind;

// JSON decoding. Cap'n Proto's own decoder corrupts \u escapes and rounds 64-bit numbers, so the text is
// parsed into a `json_document`, and the `fill_*` functions copy its values into the message. Each of them
// returns an error message that names the field, or an empty string on success.

/// The limit on nested structs and lists. It equals Cap'n Proto's default nesting limit, and likewise does
/// not count groups.
constexpr std::size_t max_message_depth = 64;

/// Returns the start of a map key in quotes, for an error message.
std::string quoted_key(std::string_view key) {
  constexpr std::size_t max_bytes = 64;
  return json_string(key.substr(0, max_bytes)) + (key.size() > max_bytes ? "..." : "");
}

/// The location of a value, such as "box.sheets[1].at". It is formatted only if an error occurs.
struct value_path {
  const value_path* parent = nullptr;
  std::string_view name;               // The field name; empty for the root.
  std::optional<std::size_t> index{};  // Set instead of `name` for a list element.
  std::size_t depth = 1;               // The nesting level in the message. A group has that of its parent.
  bool is_map_value = false;           // If true, `name` is the value's key.

  value_path of_field(std::string_view key, bool is_group = false) const {
    return {this, key, {}, is_group ? depth : depth + 1};
  }
  value_path of_element(std::size_t position) const { return {this, {}, position, depth + 1}; }
  /// The list of entries and the entry itself are two further levels.
  value_path of_map_value(std::string_view key) const { return {this, key, {}, depth + 3, true}; }

  std::string text() const {
    const auto prefix = parent != nullptr ? parent->text() : std::string();
    if (index) return prefix + "[" + std::to_string(*index) + "]";
    if (is_map_value) return prefix + "[" + quoted_key(name) + "]";
    return prefix + (prefix.empty() ? "" : ".") + std::string(name);
  }
};

std::string describe_kind(json_value value) {
  if (value.is_number()) return "a number";
  if (value.is_string()) return "a string";
  if (value.is_array()) return "an array";
  if (value.is_object()) return "an object";
  return value.type() == json_kind::null ? "null" : "a boolean";
}

std::string type_mismatch(const value_path& path, json_value value, const std::string& expected) {
  return path.text() + " must be " + expected + ", but is " + describe_kind(value);
}

std::string nested_too_deeply(const value_path& path) {
  return path.text() + " is nested deeper than " + std::to_string(max_message_depth) + " levels";
}

// --- Numbers -------------------------------------------------------------------------------------------

/// Returns true if the value is a number, or a string that contains one.
bool is_number(json_value value) {
  return value.is_number() || (value.is_string() && strings::parse_number<double>(value.string()));
}

/// Returns nullopt unless `Integer` can represent the value exactly. REQUIRES: it is a number or a string.
template <class Integer>
std::optional<Integer> integer_of(json_value value) {
  constexpr double max_exact_integer = 0x1p53;
  const auto narrow = [](auto number) {
    return std::in_range<Integer>(number) ? std::optional(static_cast<Integer>(number)) : std::nullopt;
  };
  if (value.is_string()) return strings::parse_number<Integer>(value.string());
  if (value.type() == json_kind::natural) return narrow(value.natural());
  if (value.type() == json_kind::negative) return narrow(value.negative());
  const double real = value.real();
  if (real != std::floor(real) || std::abs(real) > max_exact_integer) return std::nullopt;
  return narrow(static_cast<std::int64_t>(real));
}

template <class Integer, class Target>
std::string fill_integer(const value_path& path, json_value value, Target target) {
  if (value.is_number() || value.is_string())
    if (const auto integer = integer_of<Integer>(value)) return target.set(*integer), "";
  if (!is_number(value)) return type_mismatch(path, value, "a number (" + type_name(target.type()) + ")");
  return path.text() + " is not an integer in the range of " + type_name(target.type());
}

/// Stores a JSON number in a floating-point field. Also accepts a string, because "NaN" and "Infinity" cannot
/// be written as JSON numbers.
std::string fill_float(const value_path& path, json_value value, auto target) {
  if (!is_number(value)) return type_mismatch(path, value, "a number (" + type_name(target.type()) + ")");
  const double number = value.is_string() ? *strings::parse_number<double>(value.string()) : value.real();
  if (!target.type().isFloat32() || !std::isfinite(number)) return target.set(number), "";
  // The largest Float32 is usually printed as 3.4028235e38, which is slightly larger. Accept every number
  // that rounds to it.
  constexpr double largest = std::numeric_limits<float>::max();
  constexpr double half_of_last_place = 0x1p103;
  if (std::abs(number) >= largest + half_of_last_place)
    return path.text() + " is out of range for " + type_name(target.type());
  return target.set(std::clamp(number, -largest, largest)), "";
}

// --- Strings, data, enums, lists and structs -----------------------------------------------------------

std::string fill_text(const value_path& path, json_value value, auto target) {
  if (!value.is_string()) return type_mismatch(path, value, "a string");
  const auto text = value.string();
  target.set(capnp::Text::Reader(text.data(), text.size()));
  return {};
}

/// Finds fields and enumerants by their JSON name, or else by their name in the schema.
class member_finder {
 public:
  kj::Maybe<capnp::StructSchema::Field> find(capnp::StructSchema type, std::string_view name) {
    return find(type, type.getFields(), name, type.findFieldByName({name.data(), name.size()}));
  }
  kj::Maybe<capnp::EnumSchema::Enumerant> find(capnp::EnumSchema type, std::string_view name) {
    return find(type, type.getEnumerants(), name, type.findEnumerantByName({name.data(), name.size()}));
  }

 private:
  template <class Members, class Member>
  kj::Maybe<Member> find(capnp::Schema type, Members members, std::string_view name,
                         kj::Maybe<Member> by_schema_name) {
    KJ_IF_MAYBE (member, by_schema_name) {
      if (json_name(member->getProto()) == name) return *member;
    }
    auto& indexes = indexes_by_type_[type.getProto().getId()];
    if (indexes.empty())
      for (const auto member : members) indexes.emplace(json_name(member.getProto()), member.getIndex());
    if (const auto found = indexes.find(name); found != indexes.end()) return members[found->second];
    return by_schema_name;
  }

  // Cap'n Proto indexes only the names in the schema. A type is added here when that index is not enough.
  std::map<std::uint64_t, std::unordered_map<std::string_view, capnp::uint>> indexes_by_type_;
};

/// The state of one conversion from JSON to Cap'n Proto. It limits how large the message can grow.
class fill_context {
 public:
  fill_context(std::size_t text_bytes, const file_reader& reader)
      : files(reader), max_struct_bytes_(base_bytes + max_growth_factor * text_bytes) {}

  /// Counts `count` structs of `type` toward the message size limit. Call this before allocating them.
  /// Returns an error message if they would exceed the limit, or else an empty string.
  std::string reserve_structs(const value_path& path, capnp::StructSchema type, std::size_t count) {
    const auto layout = type.getProto().getStruct();
    if (layout.getIsGroup()) return {};  // A group is stored inside its parent.
    struct_bytes_ += count * sizeof(capnp::word) * (layout.getDataWordCount() + layout.getPointerCount());
    if (struct_bytes_ <= max_struct_bytes_) return {};
    return path.text() + " would make the message larger than " + std::to_string(max_struct_bytes_) +
           " bytes, the limit for JSON of this length; send fewer elements in one request";
  }

  const file_reader& files;
  member_finder members;

 private:
  // The structs of a message may take `base_bytes`, plus `max_growth_factor` bytes per byte of JSON. Only
  // structs need a limit, because the two bytes "{}" allocate a whole struct of any size. Every other value
  // takes at most 6 times the size of its JSON text.
  static constexpr std::size_t base_bytes = 8u << 20;
  static constexpr std::size_t max_growth_factor = 16;

  std::size_t max_struct_bytes_;
  std::size_t struct_bytes_ = 0;
};

std::string fill_data(const value_path& path, json_value value, auto target, fill_context& context) {
  const char* const expected = "a base64 string or an array of bytes (0 to 255)";
  if (value.is_string()) {
    const auto text = value.string();
    if (text.starts_with('@') && context.files) {
      const auto bytes = context.files(std::string(text.substr(1)));
      if (!bytes) return path.text() + ": " + bytes.error().message;
      target.set(wire::data_of(*bytes));
      return {};
    }
    const auto bytes = decode_base64(text);
    if (!bytes) return path.text() + " is not valid base64; it must be " + expected;
    target.set(capnp::Data::Reader(*bytes));
    return {};
  }
  if (!value.is_array()) return type_mismatch(path, value, expected);
  std::vector<kj::byte> bytes;
  bytes.reserve(value.size());
  for (auto element = value.first_child(); bytes.size() < value.size(); element = element.next_sibling()) {
    const auto byte = element.is_number() ? integer_of<std::uint8_t>(element) : std::nullopt;
    if (!byte) return path.text() + "[" + std::to_string(bytes.size()) + "] must be a byte (0 to 255)";
    bytes.push_back(*byte);
  }
  target.set(capnp::Data::Reader(bytes.data(), bytes.size()));
  return {};
}

std::string not_an_enum_value(const value_path& path, json_value value, capnp::Type type) {
  return type_mismatch(path, value, "one of " + strings::join(enum_json_names(type), ", "));
}

/// Stores an enum value given by name or by number. Numbers are accepted because the JSON encoder writes them
/// for values that its schema does not define.
std::string fill_enum(const value_path& path, json_value value, auto target, fill_context& context) {
  const auto type = target.type().asEnum();
  if (value.is_number()) {
    const auto number = integer_of<std::uint16_t>(value);
    if (!number) return path.text() + " is out of range for " + type_name(target.type());
    target.set(capnp::DynamicEnum(type, *number));
    return {};
  }
  if (value.is_string()) {
    KJ_IF_MAYBE (enumerant, context.members.find(type, value.string()))
      return target.set(capnp::DynamicEnum(*enumerant)), "";
  }
  return not_an_enum_value(path, value, type);
}

std::string fill_proto_enum(const value_path& path, json_value value, field_target number,
                            fill_context& context) {
  if (value.is_number()) return fill_integer<std::int32_t>(path, value, number);
  const auto type = number.builder.getSchema();
  if (value.is_string()) {
    KJ_IF_MAYBE (named, context.members.find(type, value.string()))
      if (const auto known = wire::proto_number(*named)) return number.set(*known), "";
  }
  return not_an_enum_value(path, value, type);
}

std::string unknown_field(const value_path& path, std::string_view name, capnp::StructSchema type) {
  std::vector<std::string_view> names;
  for (const auto field : wire::visible_fields(type)) names.push_back(json_name(field.getProto()));
  return "unknown field '" + path.of_field(name).text() + "'" + did_you_mean(name, names) +
         (path.text().empty() ? "" : "\n" + path.text() + ": " + fields_text(type));
}

std::string union_conflict(const value_path& path, std::string_view first, std::string_view second) {
  return path.of_field(std::min(first, second)).text() + " and " +
         path.of_field(std::max(first, second)).text() +
         " are members of the same union; set only one of them";
}

std::string fill_struct(const value_path& path, json_value value, capnp::DynamicStruct::Builder builder,
                        fill_context& context);

std::string fill_value(const value_path& path, json_value value, auto target, fill_context& context);

std::string fill_list(const value_path& path, json_value value, auto target, fill_context& context) {
  if (!value.is_array()) return type_mismatch(path, value, "an array (" + type_name(target.type()) + ")");
  if (const auto type = target.type().asList().getElementType(); type.isStruct())
    if (auto failure = context.reserve_structs(path, type.asStruct(), value.size()); !failure.empty())
      return failure;
  const auto list = target.init(value.size()).template as<capnp::DynamicList>();
  auto element = value.first_child();
  for (capnp::uint i = 0; i < value.size(); ++i, element = element.next_sibling())
    if (auto failure = fill_value(path.of_element(i), element, element_target{list, i}, context);
        !failure.empty())
      return failure;
  return {};
}

std::string fill_value(const value_path& path, json_value value, auto target, fill_context& context) {
  const auto type = target.type();
  if (path.depth > max_message_depth && (type.isStruct() || type.isList())) return nested_too_deeply(path);
  switch (type.which()) {
    case schema::Type::VOID:
      if (value.type() != json_kind::null) return type_mismatch(path, value, "null");
      return target.set(capnp::VOID), "";
    case schema::Type::BOOL:
      if (value.type() != json_kind::boolean) return type_mismatch(path, value, "true or false");
      return target.set(value.boolean()), "";
    case schema::Type::FLOAT32:
    case schema::Type::FLOAT64:
      return fill_float(path, value, target);
    case schema::Type::TEXT:
      return fill_text(path, value, target);
    case schema::Type::DATA:
      return fill_data(path, value, target, context);
    case schema::Type::ENUM:
      return fill_enum(path, value, target, context);
    case schema::Type::STRUCT:
      // Charge the struct to the size limit, unless it is a list element, which `fill_list` has already
      // charged.
      if (auto failure = context.reserve_structs(path, type.asStruct(), path.index ? 0 : 1); !failure.empty())
        return failure;
      return fill_struct(path, value, target.init_struct(), context);
    case schema::Type::LIST:
      return fill_list(path, value, target, context);
    case schema::Type::INTERFACE:
    case schema::Type::ANY_POINTER:
      return path.text() + " has type " + type_name(type) + ", which cannot be represented in JSON";
    default:
      return visit_integer_type(type,
                                [&](auto zero) { return fill_integer<decltype(zero)>(path, value, target); });
  }
}

/// Stores a key of the JSON object at `path` in a map entry.
std::string fill_key(const value_path& path, json_value key, field_target target, fill_context& context) {
  const auto wrapped = wire::wrapped_value(target.type());
  if (!wrapped) return fill_text(path, key, target);
  field_target inner{target.init_struct(), *wrapped};
  const bool is_bool = inner.type().isBool();
  if (is_bool && (key.string() == "true" || key.string() == "false"))
    return inner.set(key.string() == "true"), "";
  if (!is_bool && fill_value(path, key, inner, context).empty()) return {};
  return path.text() + " has the key " + quoted_key(key.string()) + ", but its keys must be " +
         (is_bool ? R"("true" or "false")" : "integers in the range of " + type_name(inner.type()));
}

std::string fill_map(const value_path& path, json_value value, capnp::DynamicStruct::Builder builder,
                     const wire::map_fields& map, fill_context& context) {
  if (path.of_map_value({}).depth > max_message_depth) return nested_too_deeply(path);
  auto entries = builder.init(map.entries, value.size() / 2).as<capnp::DynamicList>();
  auto key = value.first_child();
  for (capnp::uint i = 0; i < entries.size(); ++i, key = key.next_sibling().next_sibling()) {
    const auto entry = entries[i].as<capnp::DynamicStruct>();
    auto failure = fill_key(path, key, {entry, map.key}, context);
    if (failure.empty())
      failure = fill_value(path.of_map_value(key.string()), key.next_sibling(),
                           field_target{entry, map.value}, context);
    if (!failure.empty()) return failure;
  }
  return {};
}

std::string fill_struct(const value_path& path, json_value value, capnp::DynamicStruct::Builder builder,
                        fill_context& context) {
  if (const auto wrapped = wire::wrapped_value(builder.getSchema()))
    return wire::is_proto_enum(builder.getSchema())
               ? fill_proto_enum(path, value, {builder, *wrapped}, context)
               : fill_value(path, value, field_target{builder, *wrapped}, context);
  if (!value.is_object()) return type_mismatch(path, value, "an object");
  if (const auto map = typed_map_of(builder.getSchema()))
    return fill_map(path, value, builder, *map, context);
  std::optional<capnp::StructSchema::Field> member_with_value;  // Of the struct's union.
  std::optional<capnp::StructSchema::Field> null_member;
  std::size_t member_count = 0;
  auto key = value.first_child();
  for (std::uint32_t i = 0; i < value.size(); i += 2, key = key.next_sibling().next_sibling()) {
    const auto found = context.members.find(builder.getSchema(), key.string());
    if (found == nullptr || wire::is_hidden(KJ_ASSERT_NONNULL(found)))
      return unknown_field(path, key.string(), builder.getSchema());
    const auto field = KJ_ASSERT_NONNULL(found);
    const bool is_member = is_union_member(field.getProto());
    if (is_member) ++member_count;
    if (key.next_sibling().type() == json_kind::null) {
      if (is_member)
        null_member = field;
      else
        builder.clear(field);
      continue;
    }
    if (is_member && member_with_value && *member_with_value != field)
      return union_conflict(path, json_name(member_with_value->getProto()), json_name(field.getProto()));
    if (is_member) member_with_value = field;
    auto failure = fill_value(path.of_field(key.string(), field.getProto().isGroup()), key.next_sibling(),
                              field_target{builder, field}, context);
    if (!failure.empty()) return failure;
  }
  // Many clients send null for every member that they did not set, so null selects a member only if it is
  // alone.
  if (member_count == 1 && null_member && is_nullable_member(*null_member)) builder.clear(*null_member);
  return {};
}

/// Returns true if the JSON of `type` is an object with a key for each field.
bool has_field_keys(capnp::Type type) {
  return type.isStruct() && !wire::wrapped_value(type) && !typed_map_of(type);
}

/// Returns true if the parameters `value` leave out the key of a virtual actor. The actor's host rejects an
/// empty Text or Data key, but it cannot tell any other omitted key from 0. REQUIRES: `value` fits the
/// schema.
bool lacks_actor_key(const method_view& method, json_value value, fill_context& context) {
  if (method.info.policy != rpc::owner_policy || method.affinity.empty()) return false;
  if (const auto type = method.affinity.back().getType(); type.isText() || type.isData()) return false;
  for (const auto field : method.affinity) {
    if (!value.is_object()) break;    // the value of a wrapper
    std::optional<json_value> found;  // If a name is repeated, its last value applies.
    auto key = value.first_child();
    for (std::uint32_t i = 0; i < value.size(); i += 2, key = key.next_sibling().next_sibling())
      KJ_IF_MAYBE (named, context.members.find(field.getContainingStruct(), key.string()))
        if (*named == field) found = key.next_sibling();
    if (!found || found->type() == json_kind::null)
      return !has_explicit_default(field.getProto()) &&
             !has_explicit_default(method.affinity.back().getProto());
    value = *found;
  }
  return false;
}

std::string missing_actor_key(const method_view& method) {
  std::vector<std::string_view> names;
  for (const auto field : method.affinity) names.push_back(json_name(field.getProto()));
  return "the actor key is missing; set the parameter '" + strings::join(names, ".") + "'";
}

/// Parses `text`, and calls `fill` with its root. Returns an error message, or an empty string.
std::string fill_from_text(std::string_view text, const file_reader& files, const auto& fill) {
  const auto document = json_document::parse(text);
  if (!document) return document.error().message;
  try {
    fill_context context(text.size(), files);
    return fill(document->root(), context);
  } catch (const kj::Exception& failure) {
    return wire::describe_exception(failure);
  }
}

}  // namespace

result<void> fill_params(const method_view& method, std::string_view text,
                         capnp::DynamicStruct::Builder params, const file_reader& files) {
  const auto failure = fill_from_text(text, files, [&](json_value value, fill_context& context) {
    const value_path input{nullptr, "the input"};
    const bool has_fields = has_field_keys(params.getSchema());
    if (has_fields && !value.is_object()) return type_mismatch(input, value, "a JSON object");
    const auto problem = fill_struct(has_fields ? value_path{} : input, value, params, context);
    return problem.empty() && lacks_actor_key(method, value, context) ? missing_actor_key(method) : problem;
  });
  if (failure.empty()) return {};
  return {code::invalid_argument, method.info.service + "." + method.info.name + ": " + failure +
                                      "\nparameters: " + fields_text(method.params)};
}

result<void> fill_item(std::string_view text, capnp::Type type, capnp::AnyPointer::Builder item,
                       const file_reader& files) {
  const auto failure = fill_from_text(text, files, [&](json_value value, fill_context& context) {
    if (is_opaque(type) && value.type() == json_kind::null) return std::string();
    if (has_field_keys(type) && value.is_object())
      return fill_struct({}, value, item.initAs<capnp::DynamicStruct>(type.asStruct()), context);
    return fill_value({nullptr, "item"}, value, pointer_target{item, type}, context);
  });
  if (failure.empty()) return {};
  return {code::invalid_argument, "invalid stream item: " + failure};
}

}  // namespace troupe::reflection
