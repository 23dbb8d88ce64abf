// Converts Cap'n Proto values to protobuf's wire format in a single pass.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/protobuf/conversion.hpp"
#include "reflection/value_reader.hpp"

namespace troupe::protobuf {

namespace {

using reflection::value_form, reflection::value_reader;

/// Returns the bits that represent a number, a Bool or an enum on the wire.
std::uint64_t scalar_bits(const value_type& type, const value_reader& value) {
  if (value.type().is_wrapper()) return scalar_bits(type, value.unwrapped());
  if (value.type().form != value_form::signed_integer) return value.bits();
  return type.integers == integer_encoding::zigzag ? wire_format::ZigZagEncode64(value.as_signed())
                                                   : static_cast<std::uint64_t>(value.as_signed());
}

/// Returns true for the value that proto3 omits from a field without presence.
bool is_zero(const value_type& type, const value_reader& value) {
  if (type.source.isText() || type.source.isData()) return value.bytes().empty();
  return !type.is_message() && scalar_bits(type, value) == 0;
}

/// Returns true if `field` is left out whenever it is unset.
bool is_omitted_if_unset(const proto_field& field) {
  return !field.entry->discriminant && !field.has_default && !field.is_required;
}

/// Returns true if the message leaves out `field` of the struct `parent`, which need not be read then.
bool is_omitted(const proto_field& field, const value_reader& parent) {
  if (field.is_stream) return true;
  return is_omitted_if_unset(field) ? parent.is_unset(*field.entry) : !parent.is_active(*field.entry);
}

/// Writes one message. Its functions throw `conversion_failure` or `kj::Exception`.
class message_encoder {
 public:
  explicit message_encoder(std::size_t max_bytes)
      : max_bytes_(std::min<std::size_t>(max_bytes, std::numeric_limits<int>::max())),
        remaining_visits_(base_visits + visits_per_byte * max_bytes_) {}

  std::string take() { return std::move(output_); }

  void write_struct(const proto_type& type, const value_reader& value, const value_path& path) {
    const nesting_guard guard(depth_);
    count_visits(type.fields.size());
    for (const auto& field : type.fields)
      if (!is_omitted(field, value)) write_field(field, value, {&path, field.name});
    if (type.unknown_fields)
      write_unknown_fields(type, value.get(type.entry->fields()[*type.unknown_fields]).bytes());
  }

  void write_item(const proto_field& stream, const value_reader& item) {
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

  void write_field(const proto_field& field, const value_reader& parent, const value_path& path) {
    if (field.label == field_label::repeated) return write_repeated(field, parent.get(*field.entry), path);
    const bool in_oneof = field.label == field_label::oneof_member;
    if (in_oneof && field.type.is_message() && field.type.named->kind == proto_type::form::optional_member)
      return write_value(field, parent, path);
    if (!in_oneof && field.type.source.isVoid()) return;
    if (!is_omitted_if_unset(field) && parent.is_null(*field.entry)) {
      if (field.is_required) path.fail_unset();
      if (in_oneof || field.has_default) write_default(field, parent, path);
      return;
    }
    const auto value = parent.get(*field.entry);
    if (field.label != field_label::none || !is_zero(field.type, value)) write_value(field, value, path);
  }

  /// Writes the value that a null pointer reads as. That value is infinite if it contains the same field
  /// again. Such a repetition is left unset, or is an empty message if it must select a member of a union.
  void write_default(const proto_field& field, const value_reader& parent, const value_path& path) {
    if (std::ranges::find(open_defaults_, &field) == open_defaults_.end()) {
      open_defaults_.push_back(&field);
      write_value(field, parent.get(*field.entry), path);
      open_defaults_.pop_back();
    } else if (field.label == field_label::oneof_member && field.entry->discriminant != 0) {
      const nesting_guard guard(depth_);
      write_tag(field, wire_type::delimited);
      write_bytes({});
    }
  }

  /// Writes a singular field, or one element of a repeated field that is not packed.
  void write_value(const proto_field& field, const value_reader& value, const value_path& path) {
    const auto format = wire_type_of(field.type);
    write_tag(field, format);
    if (format != wire_type::delimited) return write_scalar(format, scalar_bits(field.type, value));
    if (field.type.source.isText() || field.type.source.isData()) {
      write_bytes(value.bytes());
      if (field.type.source.isText() && field.type.requires_utf8) path.require_utf8(value.bytes());
      return;
    }
    write_delimited([&] {
      const auto& message = *field.type.named;
      if (message.has_struct_fields()) return write_struct(message, value, path);
      const nesting_guard guard(depth_);
      if (!message.fields.empty()) write_repeated(message.fields.front(), value, path);
    });
  }

  /// Like libprotobuf, this writes the key and the value of an entry even if they are zero or empty.
  void write_map(const proto_field& field, const reflection::map_index& map, const value_path& path) {
    count_visits(map.entries.size());
    for (const auto& [key, position] : map.positions) {
      const auto entry = map.entries[position];
      const value_path entry_path{&path, {}, position};
      write_tag(field, wire_type::delimited);
      write_delimited([&] {
        const nesting_guard guard(depth_);
        for (const auto& part : field.map_entry->fields)
          write_value(part, entry.get(*part.entry), {&entry_path, part.name});
      });
    }
  }

  /// Writes a list or a map.
  void write_repeated(const proto_field& field, const value_reader& list, const value_path& path) {
    if (field.map_entry != nullptr) return write_map(field, reflection::map_index(list), path);
    if (list.size() == 0) return;
    require_space(list.size());  // Each element takes at least one byte.
    const auto format = wire_type_of(field.type);
    if (format == wire_type::delimited || !field.is_packed) {
      for (capnp::uint i = 0; i < list.size(); ++i) write_value(field, list[i], {&path, {}, i});
      return;
    }
    write_tag(field, wire_type::delimited);
    write_delimited([&] {
      for (capnp::uint i = 0; i < list.size(); ++i) write_scalar(format, scalar_bits(field.type, list[i]));
    });
  }

  /// Calls `write_content`, and puts the length of its output before that output.
  void write_delimited(const auto& write_content) {
    write_varint(0);  // Most lengths fit into this one byte, and then the content does not have to move.
    const auto start = output_.size();
    write_content();
    if (output_.size() - start < 0x80)
      return void(output_[start - 1] = static_cast<char>(output_.size() - start));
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
    encoder.write_struct(type, {*type.entry, value}, {});
    return encoder.take();
  });
}

result<std::string> encode_stream_item(const proto_field& stream, capnp::AnyPointer::Reader item,
                                       std::size_t max_bytes) {
  return catch_failures(code::data_loss, [&] {
    message_encoder encoder(max_bytes);
    encoder.write_item(stream, {*stream.item_entry, item});
    return encoder.take();
  });
}

std::string too_large_reason(std::size_t max_bytes) {
  return "the message would take more than " + std::to_string(max_bytes) +
         " bytes; request less data at once, or use a stream";
}

}  // namespace troupe::protobuf
