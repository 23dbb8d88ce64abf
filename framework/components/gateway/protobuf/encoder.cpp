// Converts Cap'n Proto values to protobuf's wire format in a single pass.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/dynamic.h>

#include "gateway/protobuf/conversion.hpp"
#include "reflection/json_mapping.hpp"
#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::protobuf {

namespace {

using reflection::read_pointer;
using dynamic_value = capnp::DynamicValue::Reader;

/// Returns the bits that represent a number, a Bool or an enum on the wire.
std::uint64_t scalar_bits(const value_type& type, const dynamic_value& value) {
  switch (value.getType()) {
    case capnp::DynamicValue::STRUCT:
      return scalar_bits(type, reflection::unwrap(value));
    case capnp::DynamicValue::BOOL:
      return value.as<bool>() ? 1 : 0;
    case capnp::DynamicValue::INT:
      return type.integers == integer_encoding::zigzag ? wire_format::ZigZagEncode64(value.as<std::int64_t>())
                                                       : static_cast<std::uint64_t>(value.as<std::int64_t>());
    case capnp::DynamicValue::ENUM:
      return value.as<capnp::DynamicEnum>().getRaw();
    case capnp::DynamicValue::FLOAT:
      return type.source.isFloat32() ? wire_format::EncodeFloat(value.as<float>())
                                     : wire_format::EncodeDouble(value.as<double>());
    default:
      return value.as<std::uint64_t>();
  }
}

/// Returns true for the value that proto3 omits from a field without presence.
bool is_zero(const value_type& type, const dynamic_value& value) {
  if (type.source.isText()) return value.as<capnp::Text>().size() == 0;
  if (type.source.isData()) return value.as<capnp::Data>().size() == 0;
  return !type.is_message() && scalar_bits(type, value) == 0;
}

/// Writes one message. Its functions throw `conversion_failure` or `kj::Exception`.
class message_encoder {
 public:
  explicit message_encoder(std::size_t max_bytes)
      : max_bytes_(std::min<std::size_t>(max_bytes, std::numeric_limits<int>::max())),
        remaining_visits_(base_visits + visits_per_byte * max_bytes_) {}

  std::string take() { return std::move(output_); }

  void write_struct(const proto_type& type, capnp::DynamicStruct::Reader reader, const value_path& path) {
    const nesting_guard guard(depth_);
    count_visits(type.fields.size());
    const auto stored = reader.as<capnp::AnyStruct>();
    for (const auto& field : type.fields)
      if (!field.is_stream && !field.omission.is_unset_in(stored))
        write_field(field, reader, {&path, field.name});
    if (type.unknown_fields && reader.has(*type.unknown_fields))
      write_unknown_fields(type, wire::bytes_of(reader.get(*type.unknown_fields).as<capnp::Data>()));
  }

  void write_item(const proto_field& stream, const dynamic_value& item) {
    const nesting_guard guard(depth_);
    write_value(stream, item, {nullptr, stream.name});
  }

 private:
  // Unset fields take time but produce no output, and empty structs take no space in a Cap'n Proto message.
  // The number of fields visited therefore needs a limit of its own.
  static constexpr std::size_t base_visits = 8u << 20;
  static constexpr std::size_t visits_per_byte = 4;

  void count_visits(std::size_t count) {
    if (count > remaining_visits_)
      throw conversion_failure{"the message has too many structs; request less data at once"};
    remaining_visits_ -= count;
  }

  void write_unknown_fields(const proto_type& type, std::string_view bytes) {
    append(bytes);
    proto_layout::require_unknown_fields(bytes, [&](const proto_layout::protobuf_record& record) {
      const auto* const field = type.find_field(record.number);
      return field != nullptr && has_wire_type(*field, record.type);
    });
  }

  void write_field(const proto_field& field, capnp::DynamicStruct::Reader parent, const value_path& path) {
    if (field.label == field_label::repeated) return write_repeated(field, parent.get(field.source), path);
    const bool in_oneof = field.label == field_label::oneof_member;
    if (field.named_union) parent = parent.get(*field.named_union).as<capnp::DynamicStruct>();
    if (in_oneof && field.type.is_message() && field.type.named->kind == proto_type::form::optional_member)
      return write_value(field, parent, path);
    if (!in_oneof && field.type.source.isVoid()) return;
    const auto blob = field.blob_index();
    if (!blob && !parent.has(field.source)) {  // a null pointer
      if (field.is_required) path.fail_unset();
      if (in_oneof || field.has_default) write_default(field, parent, path);
      return;
    }
    const auto value =
        blob ? read_pointer(parent.as<capnp::AnyStruct>().getPointerSection()[*blob], field.type.source)
             : parent.get(field.source);
    if (field.label != field_label::none || !is_zero(field.type, value)) write_value(field, value, path);
  }

  /// Writes the value that a null pointer reads as. That value is infinite if it contains the same field
  /// again. Such a repetition is left unset, or is an empty message if it must select a member of a union.
  void write_default(const proto_field& field, capnp::DynamicStruct::Reader parent, const value_path& path) {
    if (std::ranges::find(open_defaults_, &field) == open_defaults_.end()) {
      open_defaults_.push_back(&field);
      write_value(field, parent.get(field.source), path);
      open_defaults_.pop_back();
    } else if (field.label == field_label::oneof_member &&
               field.source.getProto().getDiscriminantValue() != 0) {
      const nesting_guard guard(depth_);
      write_tag(field, wire_type::delimited);
      write_bytes({});
    }
  }

  /// Writes a singular field, or one element of a repeated field that is not packed.
  void write_value(const proto_field& field, const dynamic_value& value, const value_path& path) {
    const auto format = wire_type_of(field.type);
    write_tag(field, format);
    if (format != wire_type::delimited) return write_scalar(format, scalar_bits(field.type, value));
    if (field.type.source.isData()) return write_bytes(wire::bytes_of(value.as<capnp::Data>()));
    if (field.type.source.isText()) {
      const auto text = wire::view_of(value.as<capnp::Text>());
      write_bytes(text);
      if (field.type.requires_utf8) path.require_utf8(text);
      return;
    }
    write_delimited([&] {
      const auto& message = *field.type.named;
      if (message.has_struct_fields()) return write_struct(message, value.as<capnp::DynamicStruct>(), path);
      const nesting_guard guard(depth_);
      if (!message.fields.empty()) write_repeated(message.fields.front(), value, path);
    });
  }

  /// Like libprotobuf, this writes the key and the value of an entry even if they are zero or empty.
  void write_map(const proto_field& field, const reflection::map_index& map, const value_path& path) {
    count_visits(map.entries.size());
    for (const auto& [key, position] : map.positions) {
      const auto entry = map.entry(position);
      const value_path entry_path{&path, {}, position};
      write_tag(field, wire_type::delimited);
      write_delimited([&] {
        const nesting_guard guard(depth_);
        for (const auto& part : field.map_entry->fields)
          write_value(part, entry.get(part.source), {&entry_path, part.name});
      });
    }
  }

  /// Writes a list or a map.
  void write_repeated(const proto_field& field, const dynamic_value& value, const value_path& path) {
    if (field.map_entry != nullptr)
      return write_map(field, reflection::map_index(value.as<capnp::DynamicStruct>()), path);
    const auto list = value.as<capnp::DynamicList>();
    if (list.size() == 0) return;
    require_space(list.size());  // Each element takes at least one byte.
    const auto format = wire_type_of(field.type);
    if (format == wire_type::delimited || !field.is_packed) {
      for (capnp::uint i = 0; i < list.size(); ++i) write_value(field, list[i], {&path, {}, i});
      return;
    }
    write_tag(field, wire_type::delimited);
    write_delimited([&] {
      for (const auto element : list) write_scalar(format, scalar_bits(field.type, element));
    });
  }

  /// Calls `write_content`, and puts the length of its output before that output.
  void write_delimited(const auto& write_content) {
    write_varint(0);  // Most lengths fit into this one byte, and then the content does not have to move.
    const auto start = output_.size();
    write_content();
    std::string length;
    proto_layout::append_varint(length, output_.size() - start);
    require_space(length.size() - 1);
    output_.replace(start - 1, 1, length);
  }

  void write_tag(const proto_field& field, wire_type format) {
    write_varint(field.number << 3 | static_cast<std::uint32_t>(format));
  }

  void write_varint(std::uint64_t number) {
    proto_layout::append_varint(output_, number);
    require_space(0);
  }

  void write_scalar(wire_type type, std::uint64_t bits) {
    if (type == wire_type::varint) return write_varint(bits);
    append({reinterpret_cast<const char*>(&bits), fixed_size(type)});
  }

  void write_bytes(std::string_view bytes) {
    write_varint(bytes.size());
    append(bytes);
  }

  void append(std::string_view bytes) {
    require_space(bytes.size());
    output_ += bytes;
  }

  void require_space(std::size_t bytes) const {
    if (output_.size() + bytes > max_bytes_) throw conversion_failure{too_large_reason(max_bytes_)};
  }

  std::size_t max_bytes_;
  std::size_t remaining_visits_;
  std::size_t depth_ = 0;
  std::string output_;
  std::vector<const proto_field*> open_defaults_;  // the fields whose defaults are being written
};

}  // namespace

result<std::string> encode_struct(const proto_type& type, capnp::AnyPointer::Reader value,
                                  std::size_t max_bytes) {
  return catch_failures(code::data_loss, [&] {
    message_encoder encoder(max_bytes);
    encoder.write_struct(type, value.getAs<capnp::DynamicStruct>(type.source.asStruct()), {});
    return encoder.take();
  });
}

result<std::string> encode_stream_item(const proto_field& stream, capnp::AnyPointer::Reader item,
                                       std::size_t max_bytes) {
  return catch_failures(code::data_loss, [&] {
    message_encoder encoder(max_bytes);
    encoder.write_item(stream, read_pointer(item, *wire::item_type(stream.source)));
    return encoder.take();
  });
}

std::string too_large_reason(std::size_t max_bytes) {
  return "the message would take more than " + std::to_string(max_bytes) +
         " bytes; request less data at once, or use a stream";
}

}  // namespace troupe::protobuf
