// Converts protobuf's wire format to Cap'n Proto values, by the parsing rules of
// https://protobuf.dev/programming-guides/encoding/.
//
// A protobuf field can occur many times and in any order, but a Cap'n Proto list must be allocated at its
// final size, and an overwritten value stays in the message as garbage. The decoder therefore first indexes
// the records of a message without descending into them, and then sets each field once.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/detail/pool_allocator.hpp>

#include "gateway/protobuf/conversion.hpp"
#include "reflection/schema_text.hpp"
#include "reflection/value_builder.hpp"

namespace troupe::protobuf {

namespace {

using reflection::struct_builder, reflection::value_builder;

/// One occurrence of a field in a message. The payload is the encoded value without its tag and length, or
/// several values if they are packed. A record takes at least 2 bytes of input, and 12 bytes here.
struct field_record {
  std::uint32_t field;   // an index into `proto_type::fields`, or `unknown_field`
  std::uint32_t offset;  // of the payload in the input
  std::uint32_t size;

  friend auto operator<=>(const field_record&, const field_record&) = default;
};
/// The pool makes it cheap to create a list for each element of a list of messages.
using record_list = std::vector<field_record, detail::pool_allocator<field_record>>;
using record_span = std::span<const field_record>;
/// Marks the record of an unknown field. Its payload includes the tag.
constexpr std::uint32_t unknown_field = std::numeric_limits<std::uint32_t>::max();

// --- Scalars -------------------------------------------------------------------------------------------

/// Returns the result of `parse`, which reads the wire format of the value at `path`.
auto parse_at(const value_path& path, const auto& parse) {
  try {
    return parse();
  } catch (const kj::Exception&) {
    path.fail("is truncated or is not in protobuf's wire format");
  }
}

[[noreturn]] void fail_wrong_wire_type(const proto_field& field, wire_type received,
                                       const value_path& message) {
  constexpr std::array names = {"varint", "fixed64", "length-delimited", "group", "group", "fixed32"};
  value_path{&message, field.name}.fail(
      std::string("has the wire type ") + names.at(static_cast<std::size_t>(received)) +
      ", but the service expects " + type_text(field.type) + " for field " + std::to_string(field.number) +
      "; if the client has its own .proto file, generate the schema from it with `troupe idl import`");
}

std::uint64_t take_bits(std::string_view& input, wire_type type) {
  if (type == wire_type::varint) return proto_layout::take_varint(input);
  std::uint64_t bits = 0;
  proto_layout::take_bytes(input, fixed_size(type)).copy(reinterpret_cast<char*>(&bits), sizeof bits);
  return bits;
}

template <class Narrow>
std::uint64_t narrow_integer(std::int64_t number, capnp::Type type, const value_path& path) {
  using limits = std::numeric_limits<Narrow>;
  if (!std::in_range<Narrow>(number))
    path.fail("is " + std::to_string(number) + ", but " + reflection::type_name(type) + " holds only " +
              std::to_string(limits::min()) + " to " + std::to_string(limits::max()));
  return static_cast<std::uint64_t>(number);
}

/// Converts `bits` from the wire to those of `type`. Throws `conversion_failure` if the value is out of
/// range.
std::uint64_t to_stored_bits(std::uint64_t bits, capnp::Type type, const value_path& path) {
  // Protobuf truncates a varint to the width of its field.
  const auto as_int32 = static_cast<std::int32_t>(bits);
  const auto as_uint32 = static_cast<std::uint32_t>(bits);
  switch (type.which()) {
    case capnp::schema::Type::BOOL:
      return bits != 0 ? 1 : 0;
    case capnp::schema::Type::INT8:
      return narrow_integer<std::int8_t>(as_int32, type, path);
    case capnp::schema::Type::INT16:
      return narrow_integer<std::int16_t>(as_int32, type, path);
    case capnp::schema::Type::UINT8:
      return narrow_integer<std::uint8_t>(as_uint32, type, path);
    case capnp::schema::Type::UINT16:
      return narrow_integer<std::uint16_t>(as_uint32, type, path);
    case capnp::schema::Type::ENUM:
      return narrow_integer<std::uint16_t>(as_int32, type, path);
    default:
      return bits;
  }
}

/// Reads one number, Bool or enum.
void read_scalar(const value_type& type, std::string_view& input, value_builder target,
                 const value_path& path) {
  auto bits = parse_at(path, [&] { return take_bits(input, wire_type_of(type)); });
  if (type.integers == integer_encoding::zigzag)
    bits = static_cast<std::uint64_t>(
        wire_format::ZigZagDecode64(type.source.isInt32() ? static_cast<std::uint32_t>(bits) : bits));
  bits = to_stored_bits(bits, type.source, path);
  type.is_wrapped ? target.init_only_field().set_bits(bits) : target.set_bits(bits);
}

// --- Messages ------------------------------------------------------------------------------------------

/// Reads one message. Its functions throw `conversion_failure` or `kj::Exception`.
class message_decoder {
 public:
  explicit message_decoder(std::string_view input)
      : input_(input),
        max_struct_bytes_(base_bytes + std::clamp(usual_growth_bytes, 16 * input.size(), 64 * input.size())) {
    if (!std::in_range<int>(input.size())) throw conversion_failure{"the message has 2 GiB or more"};
    whole_input_.size = static_cast<std::uint32_t>(input.size());
  }

  void read_root(const proto_type& type, capnp::DynamicStruct::Builder output) {
    read_struct(type, {&whole_input_, 1}, {*type.entry, output.as<capnp::AnyStruct>()}, {});
  }

  bool read_item(const proto_type& type, const proto_field& stream, capnp::AnyPointer::Builder item) {
    const nesting_guard guard(depth_);
    auto records = index_records(type, {&whole_input_, 1}, {});
    std::erase_if(records, [&](const field_record& record) { return &type.fields[record.field] != &stream; });
    if (records.empty()) return false;
    read_value(stream.type, records, {*stream.item_entry, item}, {nullptr, stream.name});
    return true;
  }

 private:
  // Only structs need a limit, because two bytes allocate a whole struct of any size. Every other value takes
  // at most 8 times the size of its encoding. Messages with many fields, of which few are set, grow the most.
  static constexpr std::size_t base_bytes = 8u << 20;
  static constexpr std::size_t usual_growth_bytes = 64u << 20;

  std::string_view payload_of(const field_record& record) const {
    return input_.substr(record.offset, record.size);
  }

  /// Returns the records of a message, sorted by field and then by position. The message is the concatenation
  /// of `parts`, because protobuf merges the occurrences of a singular message field.
  record_list index_records(const proto_type& type, record_span parts, const value_path& path) {
    record_list records;
    records.reserve(16);
    for (const auto& part : parts) index_part(type, part, records, path);
    remove_replaced_members(type, records);
    if (!std::ranges::is_sorted(records)) std::ranges::sort(records);
    return records;
  }

  void index_part(const proto_type& type, const field_record& part, record_list& records,
                  const value_path& path) const {
    const auto add = [&](std::uint32_t index, std::string_view bytes) {
      records.push_back({index, static_cast<std::uint32_t>(bytes.data() - input_.data()),
                         static_cast<std::uint32_t>(bytes.size())});
    };
    for (auto input = payload_of(part); !input.empty();) {
      const auto record = parse_at(path, [&] { return proto_layout::take_record(input, 1); });
      const auto* field = type.find_field(record.number);
      if (field != nullptr && has_wire_type(*field, record.type))
        add(static_cast<std::uint32_t>(field - type.fields.data()), record.payload);
      else if (field != nullptr && !type.is_imported)
        fail_wrong_wire_type(*field, record.type, path);
      else if (type.unknown_fields)
        add(unknown_field, record.whole);
    }
  }

  /// Removes the records of oneof members that a later record of another member replaces.
  void remove_replaced_members(const proto_type& type, record_list& records) {
    const auto first_kept = [&](const field_record& record) -> field_record* {
      if (record.field == unknown_field || type.fields[record.field].label != field_label::oneof_member)
        return nullptr;
      const auto index = type.fields[record.field].oneof_index;
      if (index >= first_kept_members_.size()) first_kept_members_.resize(index + 1, {unknown_field, 0, 0});
      return &first_kept_members_[index];
    };
    first_kept_members_.clear();
    for (const auto& record : records)
      if (auto* kept = first_kept(record); kept != nullptr && kept->field != record.field) *kept = record;
    if (first_kept_members_.empty()) return;
    std::erase_if(records, [&](const field_record& record) {
      const auto* kept = first_kept(record);
      return kept != nullptr && record.offset < kept->offset;
    });
  }

  void read_struct(const proto_type& type, record_span parts, struct_builder output, const value_path& path) {
    const nesting_guard guard(depth_);
    const auto records = index_records(type, parts, path);
    if (type.has_required_fields) check_required_fields(type, records, path);
    for (auto first = records.begin(); first != records.end();) {
      const auto end = std::find_if(first, records.end(),
                                    [&](const field_record& record) { return record.field != first->field; });
      if (first->field == unknown_field)
        read_unknown_fields({first, end}, output[type.entry->fields()[*type.unknown_fields]]);
      else if (const auto& field = type.fields[first->field]; !field.is_stream)
        read_field(field, {first, end}, output, {&path, field.name});
      first = end;
    }
  }

  static void check_required_fields(const proto_type& type, record_span records, const value_path& path) {
    for (std::uint32_t i = 0; i < type.fields.size(); ++i)
      if (type.fields[i].is_required && !std::ranges::binary_search(records, i, {}, &field_record::field))
        value_path{&path, type.fields[i].name}.fail_unset();
  }

  void read_unknown_fields(record_span records, value_builder target) const {
    capnp::uint size = 0;
    for (const auto& record : records) size += record.size;
    auto* next = target.init_bytes(size).data();
    for (const auto& record : records) next = std::ranges::copy(payload_of(record), next).out;
  }

  void read_field(const proto_field& field, record_span records, struct_builder& parent,
                  const value_path& path) {
    if (field.label == field_label::repeated)
      return read_repeated(field, records, parent[*field.entry], path);
    if (field.type.is_message() && field.type.named->kind == proto_type::form::optional_member) {
      parent.clear(*field.entry);  // Selects the member even if its value is absent.
      return read_struct(*field.type.named, records, parent, path);
    }
    read_value(field.type, records, parent[*field.entry], path);
  }

  /// Reads a singular field, or one element of a repeated field that cannot be packed.
  void read_value(const value_type& type, record_span records, value_builder target, const value_path& path) {
    if (wire_type_of(type) != wire_type::delimited) {
      auto input = payload_of(records.back());
      return read_scalar(type, input, target, path);
    }
    if (type.named != nullptr && type.named->has_struct_fields()) {
      if (!path.index) reserve_structs(*type.named, 1, path);  // `read_list` has counted its elements.
      return read_struct(*type.named, records, target.init_struct(), path);
    }
    if (type.named != nullptr) {  // a list wrapper, a map wrapper or Void
      const nesting_guard guard(depth_);
      const auto elements = index_records(*type.named, records, path);
      if (!type.source.isVoid()) read_repeated(type.named->fields.front(), elements, target, path);
      return;
    }
    const auto bytes = payload_of(records.back());
    if (type.source.isText() && type.requires_utf8) path.require_utf8(bytes);
    target.set_bytes(bytes);
  }

  /// Reads a list or a map. A map keeps entries that have the same key, because only the last one counts.
  void read_repeated(const proto_field& field, record_span records, value_builder target,
                     const value_path& path) {
    read_list(field.type, records, field.map_entry != nullptr ? target.init_only_field() : target, path);
  }

  void read_list(const value_type& element, record_span records, value_builder target,
                 const value_path& path) {
    const auto format = wire_type_of(element);
    std::size_t count = 0;
    for (const auto& record : records) count += count_values(record, format);
    if (element.source.isStruct()) reserve_structs(*element.named, count, path);
    auto list = target.init_list(static_cast<capnp::uint>(count));
    capnp::uint index = 0;
    for (const auto& record : records) {
      if (format == wire_type::delimited) {
        read_value(element, {&record, 1}, list[index], {&path, {}, index});
        ++index;
        continue;
      }
      for (auto input = payload_of(record); !input.empty(); ++index) {
        const value_path element_path{&path, {}, index};
        if (index == count) element_path.fail("is truncated or is not in protobuf's wire format");
        read_scalar(element, input, list[index], element_path);
      }
    }
  }

  /// Returns the number of complete values in a record of a repeated field.
  std::size_t count_values(const field_record& record, wire_type format) const {
    if (format == wire_type::delimited) return 1;
    if (format != wire_type::varint) return record.size / fixed_size(format);
    const auto ends_varint = [](char byte) { return static_cast<unsigned char>(byte) < 0x80; };
    return static_cast<std::size_t>(std::ranges::count_if(payload_of(record), ends_varint));
  }

  /// Counts `count` structs toward the limit. Call this before allocating them.
  void reserve_structs(const proto_type& type, std::size_t count, const value_path& path) {
    if (type.entry != nullptr) struct_bytes_ += count * type.entry->struct_bytes();
    if (struct_bytes_ > max_struct_bytes_)
      path.fail("would make the message larger than " + std::to_string(max_struct_bytes_) +
                " bytes, the limit for input of this length; send fewer elements in one request");
  }

  std::string_view input_;
  field_record whole_input_{};
  std::size_t max_struct_bytes_;
  std::size_t struct_bytes_ = 0;
  std::size_t depth_ = 0;
  record_list first_kept_members_;  // by `proto_field::oneof_index`
};

}  // namespace

result<void> decode_struct(const proto_type& type, std::string_view message,
                           capnp::DynamicStruct::Builder output) {
  return catch_failures(code::invalid_argument, [&] { message_decoder(message).read_root(type, output); });
}

void init_default_item(const reflection::type_entry& type, capnp::AnyPointer::Builder item) {
  value_builder target(type, item);
  if (type.is_struct())
    target.init_struct();
  else if (type.form == reflection::value_form::list)
    target.init_list(0);
  else
    target.init_bytes(0);
}

result<bool> decode_stream_item(const proto_type& type, const proto_field& stream, std::string_view message,
                                capnp::AnyPointer::Builder item) {
  return catch_failures(code::invalid_argument,
                        [&] { return message_decoder(message).read_item(type, stream, item); });
}

}  // namespace troupe::protobuf
