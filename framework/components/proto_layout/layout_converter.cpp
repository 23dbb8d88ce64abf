#include "proto_layout/layout_converter.hpp"

#include <algorithm>
#include <cstring>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <troupe/detail/imported_struct.hpp>

#include "proto_layout/protobuf_record.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/stream.hpp"
#include "wire/text.hpp"

namespace troupe::proto_layout {

namespace {

using detail::pointer_at;

// A conversion may take a fixed number of steps and bytes, plus a multiple of its input.
constexpr std::size_t base_budget = 256u << 10, min_growth_factor = 64, max_growth_bytes = 64u << 20;

wire_type wire_type_of(const layout_field& field) {
  if (field.kind == value_kind::fixed32) return wire_type::fixed32;
  if (field.kind == value_kind::fixed64) return wire_type::fixed64;
  return field.is_number() ? wire_type::varint : wire_type::delimited;
}

/// Returns null for an unknown field. Protobuf also treats a field with the wrong wire type as unknown.
const layout_field* find_field(const layout_type& type, const protobuf_record& record) {
  const auto field = std::ranges::lower_bound(type.fields, record.number, {}, &layout_field::number);
  if (field == type.fields.end() || field->number != record.number) return nullptr;
  const bool is_packed = record.type == wire_type::delimited && field->is(layout_field::repeated);
  return is_packed || record.type == wire_type_of(*field) ? &*field : nullptr;
}

std::size_t bytes_of_struct(const layout_type& type) {
  return sizeof(capnp::word) * (0u + type.data_words + type.pointer_count);
}

/// Reads the element `index` of an array of numbers that have `bits` each. Missing data reads as zero.
std::uint64_t load_bits(kj::ArrayPtr<const kj::byte> data, std::size_t index, unsigned bits) {
  if ((index + 1) * bits > data.size() * 8) return 0;
  if (bits == 1) return (data[index / 8] >> (index % 8)) & 1u;
  std::uint64_t value = 0;
  std::memcpy(&value, data.begin() + index * bits / 8, bits / 8);
  return value;
}

/// REQUIRES: `data` has that element.
void store_bits(kj::ArrayPtr<kj::byte> data, std::size_t index, unsigned bits, std::uint64_t value) {
  if (bits > 1) return void(std::memcpy(data.begin() + index * bits / 8, &value, bits / 8));
  const auto mask = 1u << (index % 8);
  data[index / 8] = static_cast<kj::byte>(value != 0 ? data[index / 8] | mask : data[index / 8] & ~mask);
}

capnp::List<capnp::AnyStruct>::Reader structs_of(capnp::AnyPointer::Reader list) {
  return list.getAs<capnp::AnyList>().as<capnp::List<capnp::AnyStruct>>();
}

/// Bounds the time and the memory of a conversion, whatever the layouts claim.
class conversion_budget {
 public:
  conversion_budget(std::size_t input_bytes, std::size_t growth_factor)
      : remaining_(std::min(base_budget + growth_factor * input_bytes, max_growth_bytes + 2 * input_bytes)) {}
  void spend(std::size_t bytes) {
    KJ_REQUIRE(bytes <= remaining_, "the message is too large to convert to another version of its schema");
    remaining_ -= bytes;
  }

 private:
  std::size_t remaining_;
};

// --- From Cap'n Proto to protobuf ----------------------------------------------------------------------

class protobuf_writer {
 public:
  protobuf_writer(const layout& source, conversion_budget budget) : layout_(source), budget_(budget) {}

  std::string write(std::uint32_t type, capnp::AnyStruct::Reader value) && {
    write_struct(layout_.types[type], value, 1);
    return std::move(output_);
  }

 private:
  void write_struct(const layout_type& type, capnp::AnyStruct::Reader value, int level) {
    KJ_REQUIRE(level <= max_message_levels, "the message is nested too deeply");
    budget_.spend(1 + type.fields.size());
    for (const auto& field : type.fields) {
      if (field.is(layout_field::in_union) &&
          load_bits(value.getDataSection(), field.tag_offset, 16) != field.tag)
        continue;
      if (field.number == 0)
        write_unknown_fields(type, wire::bytes_of(pointer_at(value, field.offset).getAs<capnp::Data>()));
      else if (field.is_pointer())
        write_pointer(field, pointer_at(value, field.offset), level);
      else
        write_singular(field, load_bits(value.getDataSection(), field.offset, field.bits()));
    }
  }

  void write_unknown_fields(const layout_type& type, std::string_view bytes) {
    append(bytes);
    require_unknown_fields(bytes, [&](const auto& record) { return find_field(type, record) != nullptr; });
  }

  void write_pointer(const layout_field& field, capnp::AnyPointer::Reader pointer, int level) {
    if (field.is(layout_field::map)) pointer = pointer_at(pointer.getAs<capnp::AnyStruct>(), 0);
    if (pointer.isNull() && !field.is(layout_field::in_union)) return;
    if (field.is(layout_field::repeated)) return write_list(field, pointer, level);
    if (field.kind == value_kind::message)
      return write_message(field, pointer.getAs<capnp::AnyStruct>(), level);
    if (field.is_number())
      return write_singular(field,
                            load_bits(pointer.getAs<capnp::AnyStruct>().getDataSection(), 0, field.bits()));
    const auto content = content_of(field, pointer.getAs<capnp::Data>());
    if (!content.empty() || field.is(layout_field::has_presence))
      write_delimited(field, [&] { append(content); });
  }

  void write_list(const layout_field& field, capnp::AnyPointer::Reader list, int level) {
    budget_.spend(list.getAs<capnp::AnyList>().size());
    if (field.kind == value_kind::message) {
      for (const auto element : structs_of(list)) write_message(field, element, level);
    } else if (!field.is_number()) {
      for (const auto element : list.getAs<capnp::List<capnp::Data>>())
        write_delimited(field, [&] { append(content_of(field, element)); });
    } else if (list.getAs<capnp::AnyList>().size() > 0) {
      write_delimited(field, [&] {
        if (field.kind == value_kind::boolean && !field.is(layout_field::wrapped))
          for (const bool element : list.getAs<capnp::List<bool>>()) write_number(field, element ? 1 : 0);
        else  // Cap'n Proto can read any other list of numbers as a list of structs.
          for (const auto element : structs_of(list))
            write_number(field, load_bits(element.getDataSection(), 0, field.bits()));
      });
    }
  }

  /// Text is Data that ends with a NUL.
  static std::string_view content_of(const layout_field& field, capnp::Data::Reader blob) {
    return wire::bytes_of(blob).substr(
        0, blob.size() - (field.kind == value_kind::text && blob.size() > 0 ? 1 : 0));
  }

  void write_message(const layout_field& field, capnp::AnyStruct::Reader value, int level) {
    write_delimited(field, [&] { write_struct(layout_.types[field.type], value, level + 1); });
  }

  void write_singular(const layout_field& field, std::uint64_t bits) {
    if (bits == 0 && !field.is(layout_field::has_presence)) return;
    write_tag(field, wire_type_of(field));
    write_number(field, bits);
  }

  void write_number(const layout_field& field, std::uint64_t bits) {
    if (wire_type_of(field) != wire_type::varint)
      return append({reinterpret_cast<const char*>(&bits), field.bits() / 8});
    if (field.kind == value_kind::int32 || field.kind == value_kind::sint32)
      bits = static_cast<std::uint64_t>(std::int64_t{static_cast<std::int32_t>(bits)});
    const bool is_zigzag = field.kind == value_kind::sint32 || field.kind == value_kind::sint64;
    write_varint(is_zigzag ? (bits << 1) ^ (0 - (bits >> 63)) : bits);
  }

  void write_delimited(const layout_field& field, const auto& write_content) {
    write_tag(field, wire_type::delimited);
    const auto start = output_.size();
    write_content();
    std::string length;
    append_varint(length, output_.size() - start);
    budget_.spend(length.size() +
                  (output_.size() - start) / 32);  // Moving bytes is much faster than writing fields.
    output_.insert(start, length);
  }

  void write_tag(const layout_field& field, wire_type type) {
    write_varint(std::uint64_t{field.number} << 3 | static_cast<std::uint8_t>(type));
  }

  void write_varint(std::uint64_t value) {
    const auto start = output_.size();
    append_varint(output_, value);
    budget_.spend(output_.size() - start);
  }

  void append(std::string_view bytes) {
    budget_.spend(bytes.size());
    output_ += bytes;
  }

  const layout& layout_;
  conversion_budget budget_;
  std::string output_;
};

// --- From protobuf to Cap'n Proto ----------------------------------------------------------------------

std::uint64_t take_number(const layout_field& field, std::string_view& input) {
  if (wire_type_of(field) != wire_type::varint) {
    const auto bytes = take_bytes(input, field.bits() / 8);
    return load_bits(kj::arrayPtr(bytes.data(), bytes.size()).asBytes(), 0, field.bits());
  }
  auto bits = take_varint(input);
  // Protobuf would silently truncate the value of a field that has 64 bits in the other version.
  const auto magnitude = field.kind == value_kind::int32 ? bits + (1ull << 31) : bits;
  KJ_REQUIRE(field.bits() != 32 || magnitude >> 32 == 0,
             "a number does not fit into a field that has 32 bits in another version of the schema",
             field.number);
  const bool is_zigzag = field.kind == value_kind::sint32 || field.kind == value_kind::sint64;
  return is_zigzag ? (bits >> 1) ^ (0 - (bits & 1)) : bits;
}

class protobuf_reader {
 public:
  protobuf_reader(const layout& target, conversion_budget budget) : layout_(target), budget_(budget) {}

  void read_message(std::uint32_t index, std::string_view input, capnp::AnyPointer::Builder output,
                    int level) {
    const auto& type = layout_.types[index];
    budget_.spend(bytes_of_struct(type));
    read_struct(type, input, output.initAsAnyStruct(type.data_words, type.pointer_count), level);
  }

  /// Reads `input` into a struct that already has values, and replaces those of the fields that occur.
  void overwrite(const layout_type& type, std::string_view input, capnp::AnyStruct::Builder output) {
    for (auto rest = input; !rest.empty();)
      if (const auto* const field = find_field(type, take_record(rest, 1));
          field != nullptr && field->is(layout_field::in_union))
        clear_union(type, field->tag_offset, output);
    read_struct(type, input, output, 1);
  }

 private:
  struct field_value {
    const layout_field* field;
    std::string_view payload;
  };
  using field_values = std::span<const field_value>;

  void clear_union(const layout_type& type, std::uint32_t tag_offset, capnp::AnyStruct::Builder output) {
    budget_.spend(type.fields.size());
    for (const auto& member : type.fields) {
      if (!member.is(layout_field::in_union) || member.tag_offset != tag_offset) continue;
      if (member.is_pointer())
        output.getPointerSection()[member.offset].clear();
      else
        store_bits(output.getDataSection(), member.offset, member.bits(), 0);
    }
  }

  void read_struct(const layout_type& type, std::string_view input, capnp::AnyStruct::Builder output,
                   int level) {
    std::vector<field_value> values;
    std::string unknown;
    while (!input.empty()) {
      const auto record = take_record(input, level);
      const auto* const field = find_field(type, record);
      if (field == nullptr) {
        unknown += record.whole;  // `blob_size` charges it.
        continue;
      }
      budget_.spend(sizeof(capnp::word));
      values.push_back({field, record.payload});
      if (field->is(layout_field::in_union))
        store_bits(output.getDataSection(), field->tag_offset, 16, field->tag);
    }
    if (!unknown.empty() && !type.fields.empty() && type.fields.front().number == 0)
      values.push_back({&type.fields.front(), unknown});
    // A list must be allocated at its final size, so all occurrences of a field are read together.
    if (!std::ranges::is_sorted(values, {}, &field_value::field))
      std::ranges::stable_sort(values, {}, &field_value::field);
    for (auto first = values.begin(), end = first; first != values.end(); first = end) {
      while (end != values.end() && end->field == first->field) ++end;
      read_field(*first->field, {first, end}, output, level);
    }
  }

  void read_field(const layout_field& field, field_values values, capnp::AnyStruct::Builder parent,
                  int level) {
    if (field.is(layout_field::in_union) &&
        load_bits(parent.getDataSection(), field.tag_offset, 16) != field.tag)
      return;
    auto last = values.back().payload;
    if (!field.is_pointer())
      return store_bits(parent.getDataSection(), field.offset, field.bits(), take_number(field, last));
    auto pointer = parent.getPointerSection()[field.offset];
    if (field.is(layout_field::map)) pointer = pointer.initAsAnyStruct(0, 1).getPointerSection()[0];
    if (field.is(layout_field::repeated)) return read_list(field, values, pointer, level);
    if (field.is_number())
      return store_bits(pointer.initAsAnyStruct(1, 0).getDataSection(), 0, field.bits(),
                        take_number(field, last));
    if (field.kind != value_kind::message)
      return void(
          std::ranges::copy(last, pointer.initAs<capnp::Data>(blob_size(field, last)).asChars().begin()));
    if (values.size() == 1) return read_message(field.type, last, pointer, level + 1);
    std::string merged;  // Protobuf merges the occurrences of a message.
    for (const auto& value : values) merged += value.payload;
    budget_.spend(merged.size());
    read_message(field.type, merged, pointer, level + 1);
  }

  void read_list(const layout_field& field, field_values values, capnp::AnyPointer::Builder output,
                 int level) {
    if (field.is_number()) return read_numbers(field, values, output);
    const auto count = static_cast<capnp::uint>(values.size());
    if (field.kind != value_kind::message) {
      auto list = output.initAs<capnp::List<capnp::Data>>(count);
      for (capnp::uint i = 0; i < count; ++i)
        std::ranges::copy(values[i].payload,
                          list.init(i, blob_size(field, values[i].payload)).asChars().begin());
      return;
    }
    const auto& type = layout_.types[field.type];
    budget_.spend(count * bytes_of_struct(type));
    auto list = output.initAsListOfAnyStruct(type.data_words, type.pointer_count, count);
    for (capnp::uint i = 0; i < count; ++i) read_struct(type, values[i].payload, list[i], level + 1);
  }

  void read_numbers(const layout_field& field, field_values values, capnp::AnyPointer::Builder output) {
    std::vector<std::uint64_t> numbers;
    for (auto [unused, packed] : values)
      while (!packed.empty())
        budget_.spend(sizeof(capnp::word)), numbers.push_back(take_number(field, packed));
    const auto count = static_cast<capnp::uint>(numbers.size());
    const auto fill = [&]<class Number>(Number /*type*/) {
      auto list = output.initAs<capnp::List<Number>>(count);
      for (capnp::uint i = 0; i < count; ++i) list.set(i, static_cast<Number>(numbers[i]));
    };
    if (!field.is(layout_field::wrapped))
      return field.bits() == 1    ? fill(bool())
             : field.bits() == 32 ? fill(std::uint32_t())
                                  : fill(std::uint64_t());
    auto list = output.initAsListOfAnyStruct(1, 0, count);
    for (capnp::uint i = 0; i < count; ++i) store_bits(list[i].getDataSection(), 0, field.bits(), numbers[i]);
  }

  capnp::uint blob_size(const layout_field& field, std::string_view content) {
    budget_.spend(content.size());
    return static_cast<capnp::uint>(content.size() + (field.kind == value_kind::text ? 1 : 0));
  }

  const layout& layout_;
  conversion_budget budget_;
};

void convert_message(const layout& source, std::uint32_t source_type, capnp::AnyPointer::Reader input,
                     const layout& target, std::uint32_t target_type, std::size_t growth_factor,
                     const std::function<capnp::AnyPointer::Builder()>& output) {
  const conversion_budget budget(input.targetSize().wordCount * sizeof(capnp::word), growth_factor);
  const auto bytes = protobuf_writer(source, budget).write(source_type, input.getAs<capnp::AnyStruct>());
  protobuf_reader(target, budget).read_message(target_type, bytes, output(), 1);
}

/// Returns the layout without removed fields, and with the others sorted by number.
std::optional<layout> parse_for_conversion(std::string_view encoded) {
  auto parsed = layout::parse(encoded);
  if (!parsed) return std::nullopt;
  for (auto& type : parsed->types) {
    std::erase_if(type.fields, [](const layout_field& field) { return field.is(layout_field::removed); });
    std::ranges::sort(type.fields, {}, &layout_field::number);
  }
  return parsed;
}

/// Two bytes of unknown fields can stand for a whole struct.
std::size_t growth_factor_of(const layout& trusted) {
  return min_growth_factor +
         bytes_of_struct(*std::ranges::max_element(trusted.types, {}, bytes_of_struct)) / 2;
}

/// Copies all of `source` but its unknown fields, into a struct that has room for all fields of `type`.
capnp::AnyStruct::Builder copy_known_fields(capnp::AnyStruct::Reader source, const layout_type& type,
                                            capnp::AnyPointer::Builder target) {
  const auto data = source.getDataSection();
  const auto pointers = source.getPointerSection();
  auto copy = target.initAsAnyStruct(
      std::max(type.data_words, static_cast<std::uint16_t>((data.size() + 7) / sizeof(capnp::word))),
      std::max(type.pointer_count, static_cast<std::uint16_t>(pointers.size())));
  std::copy(data.begin(), data.end(), copy.getDataSection().begin());
  for (capnp::uint i = 1; i < pointers.size(); ++i) copy.getPointerSection()[i].set(pointers[i]);
  return copy;
}

}  // namespace

std::shared_ptr<const layout_converter> layout_converter::create(std::string_view replica,
                                                                 std::string_view caller) {
  if (caller.size() > 4 * replica.size() + (64u << 10)) return nullptr;
  const auto converter = std::make_shared<layout_converter>();
  for (const auto& [encoded, member] :
       {std::pair(replica, &converter->replica_), {caller, &converter->caller_}}) {
    auto parsed = parse_for_conversion(encoded);
    if (!parsed) return nullptr;
    for (const auto& type : parsed->types)
      converter->bytes_ += sizeof type + type.fields.capacity() * sizeof(layout_field);
    *member = *std::move(parsed);
  }
  converter->growth_factor_ = growth_factor_of(converter->replica_);
  return converter;
}

wire::message_ptr layout_converter::convert_request(capnp::AnyPointer::Reader request) const {
  wire::item_envelope item({});
  convert_message(caller_, caller_.request_type, request, replica_, replica_.request_type, growth_factor_,
                  [&] { return item.content(); });
  return std::make_unique<wire::message>(wire::copy_to_frame(item.message()), wire::frame_limits());
}

void layout_converter::convert_response(capnp::AnyPointer::Reader response,
                                        const std::function<capnp::AnyPointer::Builder()>& output) const {
  convert_message(replica_, replica_.response_type, response, caller_, caller_.response_type, growth_factor_,
                  output);
}

unknown_field_parser::unknown_field_parser(capnp::StructSchema type) {
  auto parsed = parse_for_conversion(layout_of(type));
  KJ_REQUIRE(parsed.has_value(), "an imported struct has an invalid layout");
  layout_ = *std::move(parsed);
  growth_factor_ = growth_factor_of(layout_);
}

opaque_value unknown_field_parser::parse(capnp::AnyStruct::Reader source,
                                         detail::decode_budget& budget) const {
  constexpr std::size_t failure_cost = 64u << 10;  // limits the slow exceptions that one message can cause
  const auto& type = layout_.types[layout_.request_type];
  const auto unknown = wire::bytes_of(pointer_at(source, 0).getAs<capnp::Data>());
  const auto is_known = [&](const protobuf_record& record) { return find_field(type, record) != nullptr; };
  if (!budget.may_parse_unknown_fields) return require_unknown_fields(unknown, is_known), opaque_value();
  opaque_value parsed;
  std::size_t used_bytes = 0;
  const auto status = wire::catch_kj_errors("", [&] {
    bool has_known = false;
    for (auto rest = unknown; !has_known && !rest.empty();) has_known = is_known(take_record(rest, 1));
    if (!has_known) return;
    parsed = detail::encode_opaque([&](capnp::AnyPointer::Builder target) {
      KJ_DEFER(used_bytes = target.targetSize().wordCount * sizeof(capnp::word));
      protobuf_reader(layout_, {unknown.size(), growth_factor_})
          .overwrite(type, unknown, copy_known_fields(source, type, target));
    });
  });
  budget.charge(used_bytes + (status ? 0 : failure_cost));
  return parsed;
}

}  // namespace troupe::proto_layout

std::shared_ptr<const troupe::wire::message_converter> troupe::wire::make_message_converter(
    std::string_view replica, std::string_view caller) {
  return proto_layout::layout_converter::create(replica, caller);
}

troupe::opaque_value troupe::detail::parse_unknown_fields(capnp::AnyStruct::Reader source,
                                                          capnp::StructSchema type, decode_budget& budget) {
  if (pointer_at(source, 0).isNull()) return {};
  thread_local std::unordered_map<capnp::Schema, proto_layout::unknown_field_parser, wire::schema_hash>
      parsers;
  return parsers.try_emplace(type, type).first->second.parse(source, budget);
}
