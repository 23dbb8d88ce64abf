#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <capnp/schema.capnp.h>
#include <kj/encoding.h>
#include <kj/exception.h>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/reflection/json.hpp>

#include "base/did_you_mean.hpp"
#include "reflection/json_document.hpp"
#include "reflection/schema_text.hpp"

namespace troupe::reflection {

namespace {

namespace schema = capnp::schema;
using json_value = json_document::value;
using json_kind = json_document::kind;

// Cap'n Proto's own decoder corrupts \u escapes and rounds 64-bit numbers, so nlohmann's parser reads the
// text, and what it read is filled in here. A problem is a sentence that begins with the field's path; empty
// is none.

/// The location of a value, such as "box.sheets[1].at". It is turned into text only for an error.
struct value_path {
  const value_path* parent = nullptr;
  std::string_view name;               // of a field; empty for the root
  std::optional<std::size_t> index{};  // of a list element, in place of a name

  std::string text() const {
    const auto prefix = parent != nullptr ? parent->text() : std::string();
    if (index) return prefix + "[" + std::to_string(*index) + "]";
    return prefix + (prefix.empty() ? "" : ".") + std::string(name);
  }
};

std::string kind_of(json_value value) {
  switch (value.type()) {
    case json_kind::null:
      return "null";
    case json_kind::boolean:
      return "true or false";
    case json_kind::string:
      return "a text";
    case json_kind::array:
      return "a list";
    case json_kind::object:
      return "an object";
    default:
      return "a number";
  }
}

std::string misfit(const value_path& path, json_value value, const std::string& wanted) {
  return path.text() + " is " + kind_of(value) + ", and must be " + wanted;
}

// --- Where a value goes: a field or an element of a list ------------------------------------------------

struct field_place {
  capnp::DynamicStruct::Builder in;
  capnp::StructSchema::Field field;

  capnp::Type type() const { return field.getType(); }
  void set(const capnp::DynamicValue::Reader& value) { in.set(field, value); }
  capnp::DynamicStruct::Builder init_struct() { return in.init(field).as<capnp::DynamicStruct>(); }
  capnp::DynamicList::Builder init_list(capnp::uint size) {
    return in.init(field, size).as<capnp::DynamicList>();
  }
};

struct element_place {
  capnp::DynamicList::Builder in;
  capnp::uint index;

  capnp::Type type() const { return in.getSchema().getElementType(); }
  void set(const capnp::DynamicValue::Reader& value) { in.set(index, value); }
  capnp::DynamicStruct::Builder init_struct() { return in[index].as<capnp::DynamicStruct>(); }
  capnp::DynamicList::Builder init_list(capnp::uint size) {
    return in.init(index, size).as<capnp::DynamicList>();
  }
};

/// An item of a stream.
struct pointer_place {
  capnp::AnyPointer::Builder in;
  capnp::Type kind;

  capnp::Type type() const { return kind; }
  void set(const capnp::DynamicValue::Reader& value) {
    if (kind.isText())
      in.setAs<capnp::Text>(value.as<capnp::Text>());
    else
      in.setAs<capnp::Data>(value.as<capnp::Data>());
  }
  capnp::DynamicStruct::Builder init_struct() { return in.initAs<capnp::DynamicStruct>(kind.asStruct()); }
  capnp::DynamicList::Builder init_list(capnp::uint size) {
    return in.initAs<capnp::DynamicList>(kind.asList(), size);
  }
};

// --- Numbers -------------------------------------------------------------------------------------------

template <class Number>
std::optional<Number> parse_whole(std::string_view text) {
  Number value{};
  const auto* const end = text.data() + text.size();
  const auto [rest, failure] = std::from_chars(text.data(), end, value);
  if (failure != std::errc{} || rest != end) return std::nullopt;
  return value;
}

/// Is it a number at all, whatever its range?
bool is_number(json_value value) {
  return value.is_number() || (value.is_string() && parse_whole<double>(value.string()).has_value());
}

/// The exact value, if it is an integer that fits.
template <class Integer>
std::optional<Integer> integer_of(json_value value) {
  constexpr auto exact_in_double = 9007199254740992.0;  // 2^53
  if (value.is_string()) return parse_whole<Integer>(value.string());
  if (value.type() == json_kind::real) {
    const auto number = value.real();
    if (number != std::floor(number) || std::abs(number) > exact_in_double) return std::nullopt;
    const auto whole = static_cast<std::int64_t>(number);
    if (!std::in_range<Integer>(whole)) return std::nullopt;
    return static_cast<Integer>(whole);
  }
  if (value.type() == json_kind::natural) {
    const auto whole = value.natural();
    if (!std::in_range<Integer>(whole)) return std::nullopt;
    return static_cast<Integer>(whole);
  }
  const auto whole = value.negative();
  if (!std::in_range<Integer>(whole)) return std::nullopt;
  return static_cast<Integer>(whole);
}

template <class Integer, class Place>
std::string fill_integer(const value_path& path, json_value value, Place to) {
  if (!is_number(value)) return misfit(path, value, "a number (" + type_name(to.type()) + ")");
  const auto whole = integer_of<Integer>(value);
  if (!whole) return path.text() + " is out of the range of " + type_name(to.type());
  to.set(*whole);
  return {};
}

/// Texts, too: "NaN" and "Infinity", which are no JSON numbers.
template <class Place>
std::string fill_float(const value_path& path, json_value value, Place to) {
  if (!is_number(value)) return misfit(path, value, "a number (" + type_name(to.type()) + ")");
  const double number = value.is_string() ? *parse_whole<double>(value.string()) : value.real();
  if (to.type().isFloat32() && std::isfinite(number) && std::abs(number) > std::numeric_limits<float>::max())
    return path.text() + " is out of the range of " + type_name(to.type());
  to.set(number);
  return {};
}

// --- Everything else -----------------------------------------------------------------------------------

template <class Place>
std::string fill_text(const value_path& path, json_value value, Place to) {
  if (!value.is_string()) return misfit(path, value, "a text");
  const auto text = value.string();
  to.set(capnp::Text::Reader(text.data(), text.size()));
  return {};
}

/// The state of one conversion.
class fill_context {
 public:
  fill_context(std::size_t text_bytes, const file_reader& reader)
      : files(reader), struct_bytes_max_(base_bytes + growth_max * text_bytes) {}

  /// Accounts for structs before they are allocated. Gives a problem if they would exceed the limit.
  std::string reserve_structs(const value_path& path, capnp::StructSchema type, std::size_t count) {
    const auto shape = type.getProto().getStruct();
    if (shape.getIsGroup()) return {};  // it is stored inside its parent
    struct_bytes_ += count * sizeof(capnp::word) * (shape.getDataWordCount() + shape.getPointerCount());
    if (struct_bytes_ <= struct_bytes_max_) return {};
    return path.text() + " would make the message larger than " + std::to_string(struct_bytes_max_) +
           " bytes, the limit for JSON of this length; send fewer elements in one request";
  }

  const file_reader& files;

 private:
  // "{}" allocates a whole struct, however large. All other values take at most 6 times their text.
  static constexpr std::size_t base_bytes = 8u << 20;
  static constexpr std::size_t growth_max = 16;

  std::size_t struct_bytes_max_;
  std::size_t struct_bytes_ = 0;
};

template <class Place>
std::string fill_data(const value_path& path, json_value value, Place to, fill_context& context) {
  const char* const wanted = "base64, or a list of bytes, 0 to 255";
  if (value.is_string()) {
    const auto text = value.string();
    if (text.starts_with('@') && context.files) {
      const auto bytes = context.files(std::string(text.substr(1)));
      if (!bytes) return path.text() + ": " + bytes.error().message;
      to.set(capnp::Data::Reader(reinterpret_cast<const kj::byte*>(bytes->data()), bytes->size()));
      return {};
    }
    const auto bytes = kj::decodeBase64(kj::ArrayPtr<const char>(text.data(), text.size()));
    if (bytes.hadErrors) return path.text() + " is no base64; it must be " + wanted;
    to.set(capnp::Data::Reader(bytes.begin(), bytes.size()));
    return {};
  }
  if (!value.is_array()) return misfit(path, value, wanted);
  std::vector<kj::byte> bytes;
  bytes.reserve(value.size());
  for (auto element = value.first_child(); bytes.size() < value.size(); element = element.next_sibling()) {
    const auto byte = element.is_number() ? integer_of<std::uint8_t>(element) : std::nullopt;
    if (!byte) return path.text() + "[" + std::to_string(bytes.size()) + "] is no byte, 0 to 255";
    bytes.push_back(*byte);
  }
  to.set(capnp::Data::Reader(bytes.data(), bytes.size()));
  return {};
}

/// By name; or by number, as an enumerant is written that the writer's schema does not have.
template <class Place>
std::string fill_enum(const value_path& path, json_value value, Place to) {
  const auto type = to.type().asEnum();
  if (value.is_number()) {
    const auto number = integer_of<std::uint16_t>(value);
    if (!number) return path.text() + " is out of the range of " + type_name(to.type());
    to.set(capnp::DynamicEnum(type, *number));
    return {};
  }
  if (value.is_string()) {
    KJ_IF_MAYBE (enumerant, type.findEnumerantByName({value.string().data(), value.string().size()}))
      return to.set(capnp::DynamicEnum(*enumerant)), "";
  }
  std::string names;
  for (const auto enumerant : type.getEnumerants())
    names.append(names.empty() ? "" : ", ").append(enumerant.getProto().getName().cStr());
  return misfit(path, value, "one of " + names);
}

std::string nearest_field(std::string_view name, capnp::StructSchema in) {
  std::vector<std::string_view> names;
  for (const auto field : in.getFields()) names.emplace_back(field.getProto().getName().cStr());
  return did_you_mean(name, names);
}

std::string fill_struct(const value_path& path, json_value value, capnp::DynamicStruct::Builder into,
                        fill_context& context);

template <class Place>
std::string fill(const value_path& path, json_value value, Place to, fill_context& context);

template <class Place>
std::string fill_list(const value_path& path, json_value value, Place to, fill_context& context) {
  if (!value.is_array()) return misfit(path, value, "a list (" + type_name(to.type()) + ")");
  if (const auto type = to.type().asList().getElementType(); type.isStruct())
    if (auto problem = context.reserve_structs(path, type.asStruct(), value.size()); !problem.empty())
      return problem;
  const auto list = to.init_list(value.size());
  auto element = value.first_child();
  for (capnp::uint i = 0; i < value.size(); ++i, element = element.next_sibling())
    if (auto problem = fill({&path, {}, i}, element, element_place{list, i}, context); !problem.empty())
      return problem;
  return {};
}

template <class Place>
std::string fill(const value_path& path, json_value value, Place to, fill_context& context) {
  const auto type = to.type();
  switch (type.which()) {
    case schema::Type::VOID:
      if (value.type() != json_kind::null) return misfit(path, value, "null");
      return to.set(capnp::VOID), "";
    case schema::Type::BOOL:
      if (value.type() != json_kind::boolean) return misfit(path, value, "true or false");
      return to.set(value.boolean()), "";
    case schema::Type::INT8:
      return fill_integer<std::int8_t>(path, value, to);
    case schema::Type::INT16:
      return fill_integer<std::int16_t>(path, value, to);
    case schema::Type::INT32:
      return fill_integer<std::int32_t>(path, value, to);
    case schema::Type::INT64:
      return fill_integer<std::int64_t>(path, value, to);
    case schema::Type::UINT8:
      return fill_integer<std::uint8_t>(path, value, to);
    case schema::Type::UINT16:
      return fill_integer<std::uint16_t>(path, value, to);
    case schema::Type::UINT32:
      return fill_integer<std::uint32_t>(path, value, to);
    case schema::Type::UINT64:
      return fill_integer<std::uint64_t>(path, value, to);
    case schema::Type::FLOAT32:
    case schema::Type::FLOAT64:
      return fill_float(path, value, to);
    case schema::Type::TEXT:
      return fill_text(path, value, to);
    case schema::Type::DATA:
      return fill_data(path, value, to, context);
    case schema::Type::ENUM:
      return fill_enum(path, value, to);
    case schema::Type::STRUCT:
      if (!value.is_object()) return misfit(path, value, "an object: {...}");
      // The elements of a list have been allocated together.
      if (auto problem = context.reserve_structs(path, type.asStruct(), path.index ? 0 : 1); !problem.empty())
        return problem;
      return fill_struct(path, value, to.init_struct(), context);
    case schema::Type::LIST:
      return fill_list(path, value, to, context);
    case schema::Type::INTERFACE:
    case schema::Type::ANY_POINTER:
      break;
  }
  return path.text() + " is " + type_name(type) + ", which JSON cannot say";
}

std::string fill_struct(const value_path& path, json_value value, capnp::DynamicStruct::Builder into,
                        fill_context& context) {
  std::string_view chosen;  // of the struct's union
  auto key = value.first_child();
  for (std::uint32_t i = 0; i < value.size(); i += 2, key = key.next_sibling().next_sibling()) {
    const auto name = key.string();
    const value_path field_path{&path, name};
    KJ_IF_MAYBE (field, into.getSchema().findFieldByName({name.data(), name.size()})) {
      if (field->getProto().getDiscriminantValue() != schema::Field::NO_DISCRIMINANT) {
        if (!chosen.empty() && chosen != name)
          return value_path{&path, std::min(chosen, name)}.text() + " and " +
                 value_path{&path, std::max(chosen, name)}.text() + " are of one union: say one of them";
        chosen = name;
      }
      auto problem = fill(field_path, key.next_sibling(), field_place{into, *field}, context);
      if (!problem.empty()) return problem;
    } else {
      return "there is no field '" + field_path.text() + "'" + nearest_field(name, into.getSchema()) +
             (path.text().empty() ? "" : "\n" + path.text() + ": " + fields_text(into.getSchema()));
    }
  }
  return {};
}

error bad_params(const method_view& called, const std::string& what) {
  return {code::invalid_argument, called.info.service + "." + called.info.name + ": " + what +
                                      "\nparameters: " + fields_text(called.params)};
}

}  // namespace

result<void> fill_params(const method_view& called, std::string_view text,
                         capnp::DynamicStruct::Builder params, const file_reader& files) {
  const auto document = json_document::parse(text);
  if (!document) return bad_params(called, document.error().message);
  const auto value = document->root();
  if (!value.is_object()) return bad_params(called, misfit({nullptr, "this"}, value, "an object: {...}"));
  try {
    fill_context context(text.size(), files);
    if (const auto problem = fill_struct({}, value, params, context); !problem.empty())
      return bad_params(called, problem);
  } catch (const kj::Exception& problem) {
    return bad_params(called, wire::reason_of(problem));
  }
  return {};
}

result<void> fill_item(std::string_view text, capnp::Type type, capnp::AnyPointer::Builder item,
                       const file_reader& files) {
  const auto bad = [](const std::string& what) { return error{code::invalid_argument, "an item: " + what}; };
  const auto document = json_document::parse(text);
  if (!document) return bad(document.error().message);
  const auto value = document->root();
  try {
    fill_context context(text.size(), files);
    const auto problem =
        type.isStruct() && value.is_object()
            ? fill_struct({}, value, item.initAs<capnp::DynamicStruct>(type.asStruct()), context)
            : fill({nullptr, "it"}, value, pointer_place{item, type}, context);
    if (!problem.empty()) return bad(problem);
  } catch (const kj::Exception& problem) {
    return bad(wire::reason_of(problem));
  }
  return {};
}

}  // namespace troupe::reflection
