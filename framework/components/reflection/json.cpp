#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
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
#include "reflection/value_builder.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using json_value = json_document::value;
using json_kind = json_document::kind;

// JSON decoding. Cap'n Proto's own decoder corrupts \u escapes and rounds 64-bit numbers, so the text is
// parsed into a `json_document`, and the `fill_*` functions copy its values into the message. Each of them
// returns an error message that names the field, or an empty string on success.

/// The limit on nested structs and lists. It equals Cap'n Proto's default nesting limit, and likewise does
/// not count groups.
constexpr std::size_t max_message_depth = 64;

/// Returns the start of a map key or an enum value in quotes, for an error message.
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

template <class Integer>
std::string fill_integer(const value_path& path, json_value value, value_builder& target) {
  if (value.is_number() || value.is_string())
    if (const auto integer = integer_of<Integer>(value))
      return target.set_bits(static_cast<std::uint64_t>(*integer)), "";
  if (!is_number(value))
    return type_mismatch(path, value, "a number (" + type_name(target.type().schema) + ")");
  return path.text() + " is not an integer in the range of " + type_name(target.type().schema);
}

/// Stores a JSON number in a floating-point field. Also accepts a string, because "NaN" and "Infinity" cannot
/// be written as JSON numbers.
std::string fill_float(const value_path& path, json_value value, value_builder& target) {
  if (!is_number(value))
    return type_mismatch(path, value, "a number (" + type_name(target.type().schema) + ")");
  const double number = value.is_string() ? *strings::parse_number<double>(value.string()) : value.real();
  if (target.type().width == 64 || !std::isfinite(number)) return target.set_real(number), "";
  // The largest Float32 is usually printed as 3.4028235e38, which is slightly larger. Accept every number
  // that rounds to it.
  constexpr double largest = std::numeric_limits<float>::max();
  constexpr double half_of_last_place = 0x1p103;
  if (std::abs(number) >= largest + half_of_last_place)
    return path.text() + " is out of range for " + type_name(target.type().schema);
  return target.set_real(std::clamp(number, -largest, largest)), "";
}

// --- Strings, data, enums, lists and structs -----------------------------------------------------------

std::string fill_text(const value_path& path, json_value value, value_builder& target) {
  if (!value.is_string()) return type_mismatch(path, value, "a string");
  target.set_bytes(value.string());
  return {};
}

/// The state of one conversion from JSON to Cap'n Proto. It limits how large the message can grow.
class fill_context {
 public:
  fill_context(std::size_t text_bytes, const file_reader& reader)
      : files(reader), max_struct_bytes_(base_bytes + max_growth_factor * text_bytes) {}

  /// Counts `count` structs of `type` toward the message size limit. Call this before allocating them.
  /// Returns an error message if they would exceed the limit, or else an empty string.
  std::string reserve_structs(const value_path& path, const type_entry& type, std::size_t count) {
    struct_bytes_ += count * type.struct_bytes();
    if (struct_bytes_ <= max_struct_bytes_) return {};
    return path.text() + " would make the message larger than " + std::to_string(max_struct_bytes_) +
           " bytes, the limit for JSON of this length; send fewer elements in one request";
  }

  const file_reader& files;

 private:
  // The structs of a message may take `base_bytes`, plus `max_growth_factor` bytes per byte of JSON. Only
  // structs need a limit, because the two bytes "{}" allocate a whole struct of any size. Every other value
  // takes at most 6 times the size of its JSON text.
  static constexpr std::size_t base_bytes = 8u << 20;
  static constexpr std::size_t max_growth_factor = 16;

  std::size_t max_struct_bytes_;
  std::size_t struct_bytes_ = 0;
};

std::string fill_data(const value_path& path, json_value value, value_builder& target,
                      fill_context& context) {
  const char* const expected = "a base64 string or an array of bytes (0 to 255)";
  if (value.is_string()) {
    const auto text = value.string();
    if (text.starts_with('@') && context.files) {
      const auto bytes = context.files(std::string(text.substr(1)));
      if (!bytes) return path.text() + ": " + bytes.error().message;
      target.set_bytes(*bytes);
      return {};
    }
    const auto bytes = decode_base64(text);
    if (!bytes) return path.text() + " is not valid base64; it must be " + expected;
    target.set_bytes(wire::bytes_of(capnp::Data::Reader(*bytes)));
    return {};
  }
  if (!value.is_array()) return type_mismatch(path, value, expected);
  const auto bytes = target.init_bytes(value.size());
  auto element = value.first_child();
  for (std::size_t i = 0; i < bytes.size(); ++i, element = element.next_sibling()) {
    const auto byte = element.is_number() ? integer_of<std::uint8_t>(element) : std::nullopt;
    if (!byte) return path.text() + "[" + std::to_string(i) + "] must be a byte (0 to 255)";
    bytes[i] = static_cast<char>(*byte);
  }
  return {};
}

std::string not_an_enum_value(const value_path& path, json_value value, capnp::Type type) {
  const auto expected = "one of " + strings::join(enum_json_names(type), ", ");
  if (!value.is_string()) return type_mismatch(path, value, expected);
  return path.text() + " must be " + expected + ", but is " + quoted_key(value.string());
}

/// Stores an enum value given by name or by number. Numbers are accepted because the JSON encoder writes them
/// for values that its schema does not define.
std::string fill_enum(const value_path& path, json_value value, value_builder& target) {
  const auto& type = target.type();
  const auto number = value.is_number()   ? integer_of<std::uint16_t>(value)
                      : value.is_string() ? type.find(value.string())
                                          : std::nullopt;
  if (number) return target.set_bits(*number), "";
  if (value.is_number()) return path.text() + " is out of range for " + type_name(type.schema);
  return not_an_enum_value(path, value, type.schema);
}

std::string fill_proto_enum(const value_path& path, json_value value, struct_builder& builder) {
  const auto fields = builder.type().fields();
  auto number = builder[fields.front()];
  if (value.is_number()) return fill_integer<std::int32_t>(path, value, number);
  const auto named = value.is_string() ? builder.type().find(value.string()) : std::nullopt;
  if (!named || !fields[*named].proto_number) return not_an_enum_value(path, value, builder.type().schema);
  return number.set_bits(static_cast<std::uint64_t>(*fields[*named].proto_number)), "";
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

std::string fill_struct(const value_path& path, json_value value, struct_builder builder,
                        fill_context& context);

std::string fill_value(const value_path& path, json_value value, value_builder target, fill_context& context);

std::string fill_list(const value_path& path, json_value value, value_builder& target,
                      fill_context& context) {
  if (!value.is_array())
    return type_mismatch(path, value, "an array (" + type_name(target.type().schema) + ")");
  if (auto failure = context.reserve_structs(path, *target.type().element, value.size()); !failure.empty())
    return failure;
  auto list = target.init_list(value.size());
  auto element = value.first_child();
  for (std::uint32_t i = 0; i < value.size(); ++i, element = element.next_sibling())
    if (auto failure = fill_value(path.of_element(i), element, list[i], context); !failure.empty())
      return failure;
  return {};
}

std::string fill_value(const value_path& path, json_value value, value_builder target,
                       fill_context& context) {
  const auto& type = target.type();
  if (path.depth > max_message_depth && (type.is_struct() || type.form == value_form::list))
    return nested_too_deeply(path);
  switch (type.form) {
    case value_form::none:
      return value.type() == json_kind::null ? "" : type_mismatch(path, value, "null");
    case value_form::boolean:
      if (value.type() != json_kind::boolean) return type_mismatch(path, value, "true or false");
      return target.set_bits(value.boolean() ? 1 : 0), "";
    case value_form::signed_integer:
    case value_form::unsigned_integer:
      return visit_integer_type(type.schema,
                                [&](auto zero) { return fill_integer<decltype(zero)>(path, value, target); });
    case value_form::real:
      return fill_float(path, value, target);
    case value_form::text:
      return fill_text(path, value, target);
    case value_form::data:
      return fill_data(path, value, target, context);
    case value_form::enumeration:
      return fill_enum(path, value, target);
    case value_form::list:
      return fill_list(path, value, target, context);
    case value_form::opaque:
      return path.text() + " has type " + type_name(type.schema) + ", which cannot be represented in JSON";
    default:
      // Charge the struct to the size limit, unless it is a list element, which `fill_list` has already
      // charged.
      if (auto failure = context.reserve_structs(path, type, path.index ? 0 : 1); !failure.empty())
        return failure;
      return fill_struct(path, value, target.init_struct(), context);
  }
}

/// Stores a key of the JSON object at `path` in a map entry.
std::string fill_key(const value_path& path, json_value key, value_builder target, fill_context& context) {
  if (!target.type().is_wrapper()) return fill_text(path, key, target);
  auto inner = target.init_only_field();
  const auto type = inner.type().schema;
  if (type.isBool() && (key.string() == "true" || key.string() == "false"))
    return inner.set_bits(key.string() == "true" ? 1 : 0), "";
  if (!type.isBool() && fill_value(path, key, inner, context).empty()) return {};
  return path.text() + " has the key " + quoted_key(key.string()) + ", but its keys must be " +
         (type.isBool() ? R"("true" or "false")" : "integers in the range of " + type_name(type));
}

std::string fill_map(const value_path& path, json_value value, struct_builder& map, fill_context& context) {
  if (path.of_map_value({}).depth > max_message_depth) return nested_too_deeply(path);
  auto entries = map[map.type().fields().front()].init_list(value.size() / 2);
  auto key = value.first_child();
  for (std::uint32_t i = 0; i < value.size() / 2; ++i, key = key.next_sibling().next_sibling()) {
    auto entry = entries[i].init_struct();
    const auto fields = entry.type().fields();
    auto failure = fill_key(path, key, entry[fields[0]], context);
    if (failure.empty())
      failure = fill_value(path.of_map_value(key.string()), key.next_sibling(), entry[fields[1]], context);
    if (!failure.empty()) return failure;
  }
  return {};
}

std::string fill_fields(const value_path& path, json_value value, struct_builder& builder,
                        fill_context& context) {
  const auto fields = builder.type().fields();
  const field_entry *member_with_value = nullptr, *null_member = nullptr;  // of the struct's union
  std::size_t member_count = 0;
  auto key = value.first_child();
  for (std::uint32_t i = 0; i < value.size(); i += 2, key = key.next_sibling().next_sibling()) {
    const auto index = builder.type().find(key.string());
    if (!index || fields[*index].is_hidden)
      return unknown_field(path, key.string(), builder.type().schema.asStruct());
    const auto& field = fields[*index];
    const bool is_member = field.discriminant.has_value();
    if (is_member) ++member_count;
    if (key.next_sibling().type() == json_kind::null) {
      if (is_member)
        null_member = &field;
      else
        builder.clear(field);
      continue;
    }
    if (is_member && member_with_value != nullptr && member_with_value != &field)
      return union_conflict(path, member_with_value->name, field.name);
    if (is_member) member_with_value = &field;
    auto failure = fill_value(path.of_field(key.string(), field.type->is_group), key.next_sibling(),
                              builder[field], context);
    if (!failure.empty()) return failure;
  }
  // Many clients send null for every member that they did not set, so null selects a member only if it is
  // alone.
  if (member_count == 1 && null_member != nullptr && null_member->is_nullable_member())
    builder.clear(*null_member);
  return {};
}

std::string fill_struct(const value_path& path, json_value value, struct_builder builder,
                        fill_context& context) {
  const auto& type = builder.type();
  if (type.form == value_form::proto_enum) return fill_proto_enum(path, value, builder);
  if (type.form == value_form::wrapper)
    return fill_value(path, value, builder[type.fields().front()], context);
  if (!value.is_object()) return type_mismatch(path, value, "an object");
  return type.form == value_form::map ? fill_map(path, value, builder, context)
                                      : fill_fields(path, value, builder, context);
}

/// Returns true if the parameters `value` leave out the key of a virtual actor. The actor's host rejects an
/// empty Text or Data key, but it cannot tell any other omitted key from 0. REQUIRES: `value` fits the
/// schema.
bool lacks_actor_key(const method_view& method, json_value value) {
  if (method.info.policy != rpc::owner_policy || method.affinity.empty()) return false;
  if (const auto type = method.affinity.back().getType(); type.isText() || type.isData()) return false;
  const auto* parent = method.entries.params;
  for (const auto field : method.affinity) {
    if (!value.is_object()) break;    // the value of a wrapper
    std::optional<json_value> found;  // If a name is repeated, its last value applies.
    auto key = value.first_child();
    for (std::uint32_t i = 0; i < value.size(); i += 2, key = key.next_sibling().next_sibling())
      if (parent->find(key.string()) == field.getIndex()) found = key.next_sibling();
    if (!found || found->type() == json_kind::null)
      return !has_explicit_default(field.getProto()) &&
             !has_explicit_default(method.affinity.back().getProto());
    value = *found;
    parent = parent->fields()[field.getIndex()].type;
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
    const bool has_fields = method.entries.params->form == value_form::structure;
    if (has_fields && !value.is_object()) return type_mismatch(input, value, "a JSON object");
    const auto problem = fill_struct(has_fields ? value_path{} : input, value,
                                     {*method.entries.params, params.as<capnp::AnyStruct>()}, context);
    return problem.empty() && lacks_actor_key(method, value) ? missing_actor_key(method) : problem;
  });
  if (failure.empty()) return {};
  return {code::invalid_argument, method.info.service + "." + method.info.name + ": " + failure +
                                      "\nparameters: " + fields_text(method.params)};
}

result<void> fill_item(std::string_view text, const type_entry& type, capnp::AnyPointer::Builder item,
                       const file_reader& files) {
  const auto failure = fill_from_text(text, files, [&](json_value value, fill_context& context) {
    if (is_opaque(type.schema) && value.type() == json_kind::null) return std::string();
    if (type.form == value_form::structure && value.is_object())
      return fill_struct({}, value, value_builder(type, item).init_struct(), context);
    return fill_value({nullptr, "item"}, value, {type, item}, context);
  });
  if (failure.empty()) return {};
  return {code::invalid_argument, "invalid stream item: " + failure};
}

result<void> fill_item(std::string_view text, capnp::Type type, capnp::AnyPointer::Builder item,
                       const file_reader& files) {
  return fill_item(text, type_table().of(type), item, files);
}

}  // namespace troupe::reflection
