// The values of random_schema.hpp, and their comparison.
#include <array>
#include <bit>
#include <cmath>
#include <limits>
#include <map>
#include <string>
#include <string_view>

#include "components/reflection/random_schema.hpp"
#include "wire/annotations.hpp"

namespace random_schema {

namespace {

using value_reader = capnp::DynamicValue::Reader;
using type_kind = capnp::schema::Type::Which;

bool is_opaque(capnp::Type type) {
  while (type.isList()) type = type.asList().getElementType();
  return type.isAnyPointer() || type.isInterface();
}

bool is_pointer(capnp::Type type) {
  return type.isText() || type.isData() || type.isList() || type.isStruct();
}

class value_writer {
 public:
  /// The number of nested structs and lists below which all pointers are null.
  static constexpr int max_depth = 5;

  explicit value_writer(troupe::random_source& random) : random_(random) {}

  void write_struct(capnp::DynamicStruct::Builder builder, int depth) {
    for (const auto field : builder.getSchema().getNonUnionFields()) write_field(builder, field, depth);
    if (const auto members = builder.getSchema().getUnionFields(); members.size() > 0)
      write_field(builder, members[random_.below(members.size())], depth);
  }

  void write_list(capnp::DynamicList::Builder list, int depth) {
    const auto type = list.getSchema().getElementType();
    for (capnp::uint i = 0; i < list.size(); ++i) {
      if (type.isStruct())
        write_struct(list[i].as<capnp::DynamicStruct>(), depth + 1);
      else if (is_pointer(type) && one_in(5))
        continue;
      else if (type.isList())
        write_list(list.init(i, list_size()).as<capnp::DynamicList>(), depth + 1);
      else
        list.set(i, leaf_value(type));
    }
  }

  capnp::uint list_size() { return random_.below(4); }

  /// Returns a value that is neither a struct nor a list. It is valid until the next call.
  value_reader leaf_value(capnp::Type type) {
    switch (type.which()) {
      case type_kind::BOOL:
        return one_in(2);
      case type_kind::INT8:
        return integer<std::int8_t>();
      case type_kind::INT16:
        return integer<std::int16_t>();
      case type_kind::INT32:
        return integer<std::int32_t>();
      case type_kind::INT64:
        return integer<std::int64_t>();
      case type_kind::UINT8:
        return integer<std::uint8_t>();
      case type_kind::UINT16:
        return integer<std::uint16_t>();
      case type_kind::UINT32:
        return integer<std::uint32_t>();
      case type_kind::UINT64:
        return integer<std::uint64_t>();
      case type_kind::FLOAT32:
        return real<float, std::uint32_t>();
      case type_kind::FLOAT64:
        return real<double, std::uint64_t>();
      case type_kind::ENUM:
        return enum_value(type.asEnum());
      case type_kind::TEXT:
        return text();
      case type_kind::DATA:
        return data();
      default:
        return capnp::VOID;
    }
  }

 private:
  bool one_in(std::uint32_t count) { return random_.below(count) == 0; }
  template <class T, std::size_t Size>
  T pick(const std::array<T, Size>& choices) {
    return choices[random_.below(Size)];
  }

  void write_field(capnp::DynamicStruct::Builder builder, capnp::StructSchema::Field field, int depth) {
    const auto type = field.getType();
    if (field.getProto().isGroup())
      write_struct(builder.init(field).as<capnp::DynamicStruct>(), depth);
    else if (is_opaque(type) || one_in(5) || (is_pointer(type) && depth >= max_depth))
      builder.clear(field);  // Also selects the field if it is a member of a union.
    else if (type.isStruct())
      write_struct(builder.init(field).as<capnp::DynamicStruct>(), depth + 1);
    else if (type.isList())
      write_list(builder.init(field, list_size()).as<capnp::DynamicList>(), depth + 1);
    else
      builder.set(field, leaf_value(type));
  }

  template <class Integer>
  Integer integer() {
    using limits = std::numeric_limits<Integer>;
    if (one_in(2)) return pick(std::array<Integer, 4>{limits::min(), limits::max(), 0, 1});
    const auto bits = random_();
    return static_cast<Integer>(bits >> random_.below(64));
  }

  template <class Real, class Bits>
  Real real() {
    using limits = std::numeric_limits<Real>;
    if (one_in(3)) return std::bit_cast<Real>(static_cast<Bits>(random_()));
    return pick(std::array<Real, 12>{0, -Real{0}, 1, Real{1} / 10, 16'777'216, limits::max(),
                                     limits::lowest(), limits::min(), limits::denorm_min(),
                                     limits::infinity(), -limits::infinity(), limits::quiet_NaN()});
  }

  capnp::DynamicEnum enum_value(capnp::EnumSchema type) {
    if (one_in(8)) return {type, integer<std::uint16_t>()};
    return {type, static_cast<std::uint16_t>(random_.below(type.getEnumerants().size()))};
  }

  capnp::Text::Reader text() {
    using namespace std::string_view_literals;
    constexpr std::array parts = {"a"sv,  "tea"sv, "7"sv,  " "sv,    "\""sv,     "\\"sv, "%41"sv, "@"sv,
                                  "\r"sv, "\n"sv,  "\0"sv, "\x7f"sv, "\u2028"sv, "ü"sv,  "😀"sv,   "null"sv};
    bytes_.clear();
    for (auto count = random_.below(5); count > 0; --count) bytes_ += pick(parts);
    return {bytes_.c_str(), bytes_.size()};
  }

  capnp::Data::Reader data() {
    bytes_.resize(random_.below(8));
    for (auto& byte : bytes_) byte = static_cast<char>(integer<std::uint8_t>());
    return {reinterpret_cast<const kj::byte*>(bytes_.data()), bytes_.size()};
  }

  troupe::random_source& random_;
  std::string bytes_;  // The latest Text or Data value.
};

class value_comparer {
 public:
  explicit value_comparer(const presence_rules& presence) : presence_(presence) {}

  /// `null_count` is the number of null pointers on `path`.
  std::string compare(const std::string& path, const value_reader& expected, const value_reader& actual,
                      int null_count) const {
    if (expected.getType() == capnp::DynamicValue::STRUCT)
      return compare_structs(path, expected.as<capnp::DynamicStruct>(), actual.as<capnp::DynamicStruct>(),
                             null_count);
    if (expected.getType() == capnp::DynamicValue::LIST)
      return compare_lists(path, expected.as<capnp::DynamicList>(), actual.as<capnp::DynamicList>(),
                           null_count);
    return mismatch(path, describe_leaf(expected), describe_leaf(actual));
  }

 private:
  /// The defaults of a recursive type can describe an infinite value, so only this many are followed.
  static constexpr int max_null_count = 6;

  static std::string mismatch(const std::string& path, const std::string& expected,
                              const std::string& actual) {
    return expected == actual ? "" : path + ": expected " + expected + ", found " + actual;
  }

  /// Returns a string that is different for different values.
  static std::string describe_leaf(const value_reader& value) {
    if (value.getType() != capnp::DynamicValue::FLOAT) return kj::str(value).cStr();
    const auto number = value.as<double>();
    if (std::isnan(number)) return "NaN";
    return kj::str(number, " (0x", kj::hex(std::bit_cast<std::uint64_t>(number)), ")").cStr();
  }

  static std::string active_member(capnp::DynamicStruct::Reader value) {
    KJ_IF_MAYBE (member, value.which()) return kj::str("the member ", member->getProto().getName()).cStr();
    return "no member";
  }

  std::string compare_lists(const std::string& path, capnp::DynamicList::Reader expected,
                            capnp::DynamicList::Reader actual, int null_count) const {
    auto difference = mismatch(path, std::to_string(expected.size()) + " elements",
                               std::to_string(actual.size()) + " elements");
    for (capnp::uint i = 0; i < expected.size() && difference.empty(); ++i)
      difference = compare(path + "[" + std::to_string(i) + "]", expected[i], actual[i], null_count);
    return difference;
  }

  static std::map<std::string, value_reader> values_by_key(capnp::DynamicStruct::Reader map) {
    std::map<std::string, value_reader> values;
    for (const auto element : map.get("entries").as<capnp::DynamicList>()) {
      const auto entry = element.as<capnp::DynamicStruct>();
      values.insert_or_assign(describe_leaf(entry.get("key")), entry.get("value"));
    }
    return values;
  }

  std::string compare_maps(const std::string& path, capnp::DynamicStruct::Reader expected,
                           capnp::DynamicStruct::Reader actual, int null_count) const {
    const auto expected_values = values_by_key(expected), actual_values = values_by_key(actual);
    auto difference = mismatch(path, std::to_string(expected_values.size()) + " keys",
                               std::to_string(actual_values.size()) + " keys");
    for (const auto& [key, value] : expected_values) {
      if (!difference.empty()) break;
      if (!actual_values.contains(key)) return mismatch(path, "the key " + key, "no such key");
      difference = compare(path + "[" + key + "]", value, actual_values.at(key), null_count);
    }
    return difference;
  }

  std::string compare_structs(const std::string& path, capnp::DynamicStruct::Reader expected,
                              capnp::DynamicStruct::Reader actual, int null_count) const {
    if (troupe::wire::map_of(expected.getSchema())) return compare_maps(path, expected, actual, null_count);
    auto difference = mismatch(path, active_member(expected), active_member(actual));
    for (const auto field : expected.getSchema().getFields()) {
      if (!difference.empty()) break;
      const auto has_expected = expected.has(field);  // False for an inactive member, and for a null pointer.
      const auto has_actual = actual.has(field);
      if (is_opaque(field.getType()) || (!has_expected && !has_actual)) continue;
      const auto field_path = path + "." + field.getProto().getName().cStr();
      if (has_expected != has_actual && has_presence(field))
        return mismatch(field_path, has_expected ? "a value" : "null", has_actual ? "a value" : "null");
      if (const auto nulls = null_count + (has_expected != has_actual ? 1 : 0); nulls <= max_null_count)
        difference = compare(field_path, expected.get(field), actual.get(field), nulls);
    }
    return difference;
  }

  bool has_presence(capnp::StructSchema::Field field) const {
    const auto type = field.getType();
    if (troupe::wire::is_optional(field)) return true;
    if (troupe::wire::wrapped_value(type)) return false;
    const bool is_list = type.isList() || type.isText() || type.isData() || troupe::wire::map_of(type);
    if (is_list && !presence_.of_empty_lists) return false;
    if (field.getProto().getSlot().getHadExplicitDefault()) return presence_.in_fields_with_default;
    const bool is_in_union = field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
    return is_in_union ? presence_.in_union_members : presence_.in_plain_fields;
  }

  presence_rules presence_;
};

}  // namespace

void fill_struct(capnp::DynamicStruct::Builder builder, troupe::random_source& random) {
  value_writer(random).write_struct(builder, 0);
}

void fill_item(capnp::AnyPointer::Builder item, capnp::Type type, troupe::random_source& random) {
  value_writer writer(random);
  if (type.isStruct())
    writer.write_struct(item.initAs<capnp::DynamicStruct>(type.asStruct()), 0);
  else if (type.isList())
    writer.write_list(item.initAs<capnp::DynamicList>(type.asList(), writer.list_size()), 0);
  else if (type.isText())
    item.setAs<capnp::Text>(writer.leaf_value(type).as<capnp::Text>());
  else
    item.setAs<capnp::Data>(writer.leaf_value(type).as<capnp::Data>());
}

capnp::DynamicValue::Reader read_item(capnp::AnyPointer::Reader item, capnp::Type type) {
  if (type.isStruct()) return item.getAs<capnp::DynamicStruct>(type.asStruct());
  if (type.isList()) return item.getAs<capnp::DynamicList>(type.asList());
  if (type.isText()) return item.getAs<capnp::Text>();
  return item.getAs<capnp::Data>();
}

std::string find_difference(const capnp::DynamicValue::Reader& expected,
                            const capnp::DynamicValue::Reader& actual, const presence_rules& presence) {
  return value_comparer(presence).compare("value", expected, actual, 0);
}

}  // namespace random_schema
