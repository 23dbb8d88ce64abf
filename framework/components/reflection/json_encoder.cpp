// A single-pass JSON encoder for Cap'n Proto values, which implements the output functions of json.hpp.
//
// Cap'n Proto's own encoder builds two intermediate trees and copies invalid UTF-8 to its output. It also
// omits the defaults of pointer fields, and fails on an AnyPointer. For other input, the tests check that
// both encoders produce the same text.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstring>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <capnp/schema.capnp.h>
#include <kj/debug.h>
#include <kj/encoding.h>

#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"
#include "proto_layout/layout_converter.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using value_reader = capnp::DynamicValue::Reader;

class json_encoder {
 public:
  enum class layout : bool { single_line, pretty };
  json_encoder(layout style, capnp::MessageSize input_size, std::optional<std::size_t> max_bytes)
      : style_(style),
        max_expanded_size_(base_expanded_size +
                           max_growth_factor * input_size.wordCount * sizeof(capnp::word)) {
    const std::size_t input_bytes = input_size.wordCount * sizeof(capnp::word);
    if (max_bytes) max_bytes_ = std::max(*max_bytes, input_bytes / 2 * 3);
    // Reserve enough for one large string or base64 value, so that the output is not copied as it grows.
    reserve(initial_capacity + input_bytes / 5 * 7);
    fields_.reserve(initial_field_capacity);
  }

  /// Makes the encoder treat null pointer fields that have a default like those that have none.
  void omit_pointer_defaults() { writes_pointer_defaults_ = false; }

  void hide_secrets() { hides_secrets_ = true; }

  /// Returns `value` as JSON text. Throws `kj::Exception` if the value is malformed or exceeds a size limit.
  /// REQUIRES: `type` is not opaque.
  std::string encode(const value_reader& value, capnp::Type type) && {
    write(value, type, {});
    ensure_capacity(0);
    return std::move(text_);
  }

 private:
  static constexpr std::size_t initial_capacity = 256;
  static constexpr std::size_t initial_field_capacity = 8;
  /// Large values are encoded in chunks of this size. It is a multiple of 3, so that base64 chunks need no
  /// padding.
  static constexpr std::size_t chunk_bytes = 48u << 10;
  /// In the pretty layout, a struct or list stays on one line if no member has more characters than this.
  static constexpr std::size_t max_inline_member_size = 50;

  /// Void values and empty structs take no space in a message, so a small message can expand to any amount of
  /// JSON. The output is limited to this many bytes, plus `max_growth_factor` for each byte of the message.
  static constexpr std::size_t base_expanded_size = 32u << 20;
  static constexpr std::size_t max_growth_factor = 32;

  /// If `max_bytes_` is set and the output outgrows `max_copied_bytes`, the buffer grows straight to its
  /// maximum size, so that a large buffer is never reallocated and copied.
  static constexpr std::size_t max_copied_bytes = 8u << 20;
  /// Extra capacity beyond `max_bytes_`. The limit is checked between chunks, so the output can overshoot it
  /// by one chunk in which every byte is escaped.
  static constexpr std::size_t slack_bytes = 8 * chunk_bytes;

  /// Grows the output buffer to at least `bytes`. A large buffer grows straight to the size limit, which is
  /// cheap because its pages take no physical memory until they are written.
  void reserve(std::size_t bytes) {
    if (max_bytes_ && bytes > max_copied_bytes) bytes = *max_bytes_ + slack_bytes;
    if (bytes > text_.capacity()) text_.reserve(bytes);
  }

  /// Reserves space for `bytes` more. Throws `kj::Exception` if that would exceed the memory limit.
  void ensure_capacity(std::size_t bytes) {
    if (!max_bytes_) return;
    if (text_.size() + bytes + member_starts_.size() * sizeof(std::size_t) > *max_bytes_)
      kj::throwFatalException(
          {kj::Exception::Type::FAILED, __FILE__, __LINE__,
           kj::str("the JSON would take more than ", *max_bytes_,
                   " bytes; request less data at once, or use a binary encoding, such as gRPC")});
    reserve(text_.size() + bytes);
  }

  struct position {
    std::size_t indent = 0;
    bool follows_name = false;
  };

  /// What to write for a field.
  enum class field_output : std::uint8_t { nothing, value, default_value, null };

  void write(const value_reader& value, capnp::Type type, position pos) {
    if (text_.size() + fields_visited_ > max_expanded_size_)
      kj::throwFatalException(
          KJ_EXCEPTION(FAILED, "the JSON would be far larger than the message that it encodes"));
    ensure_capacity(0);
    switch (value.getType()) {
      case capnp::DynamicValue::VOID:
        return append("null");
      case capnp::DynamicValue::BOOL:
        return append(value.as<bool>() ? "true" : "false");
      case capnp::DynamicValue::INT:
        return write_number(value.as<std::int64_t>(), type.isInt64() ? "\"" : "");
      case capnp::DynamicValue::UINT:
        return write_number(value.as<std::uint64_t>(), type.isUInt64() ? "\"" : "");
      case capnp::DynamicValue::FLOAT:
        return write_float(value.as<double>());
      case capnp::DynamicValue::TEXT:
        return write_text(wire::view_of(value.as<capnp::Text>()));
      case capnp::DynamicValue::DATA:  // Base64 is much smaller than an array of numbers.
        return write_base64(value.as<capnp::Data>());
      case capnp::DynamicValue::ENUM:
        return write_enum(value.as<capnp::DynamicEnum>());
      case capnp::DynamicValue::LIST:
        return write_list(value.as<capnp::DynamicList>(), pos);
      case capnp::DynamicValue::STRUCT:
        if (wire::is_proto_enum(type))
          return write_proto_enum(type.asStruct(), unwrap(value).as<std::int32_t>());
        if (const auto wrapped = wire::wrapped_value(type))
          return write(unwrap(value), wrapped->getType(), pos);
        if (typed_map_of(type)) return write_map(map_index(value.as<capnp::DynamicStruct>()), pos);
        return write_struct(value.as<capnp::DynamicStruct>(), pos);
      case capnp::DynamicValue::CAPABILITY:
      case capnp::DynamicValue::ANY_POINTER:
      case capnp::DynamicValue::UNKNOWN:
        return append("null");
    }
  }

  void append(std::string_view text) { text_ += text; }

  void write_number(auto number, std::string_view quote = "") {
    const auto digits = kj::toCharSequence(number);
    text_.append(quote).append(digits.begin(), digits.size()).append(quote);
  }

  void write_float(double number) {
    if (std::isfinite(number)) return write_number(number);
    append(std::isnan(number) ? R"("NaN")" : number > 0 ? R"("Infinity")" : R"("-Infinity")");
  }

  void write_base64(capnp::Data::Reader bytes) {
    text_ += '"';
    for (std::size_t offset = 0; offset < bytes.size(); offset += chunk_bytes) {
      ensure_capacity(0);
      const auto chunk = kj::encodeBase64(bytes.slice(offset, std::min(offset + chunk_bytes, bytes.size())));
      text_.append(chunk.begin(), chunk.size());
    }
    text_ += '"';
  }

  /// Returns the size of the first chunk of `text`, chosen so that no UTF-8 character is split.
  static std::size_t first_chunk_size(std::string_view text) {
    if (text.size() <= chunk_bytes) return text.size();
    for (auto size = chunk_bytes; size + 4 > chunk_bytes; --size)
      if ((static_cast<unsigned char>(text[size]) & 0xc0) != 0x80) return size;
    return chunk_bytes;
  }

  void write_text(std::string_view text) {
    const auto is_plain = [](char byte) { return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\'; };
    text_ += '"';
    for (auto rest = text; !rest.empty();) {
      ensure_capacity(rest.size());
      const auto chunk = rest.substr(0, first_chunk_size(rest));
      rest.remove_prefix(chunk.size());
      if (std::all_of(chunk.begin(), chunk.end(), is_plain)) {
        append(chunk);
        continue;
      }
      const auto quoted = json_string(chunk);
      text_.append(quoted, 1, quoted.size() - 2);
    }
    text_ += '"';
  }

  /// Writes the enumerant's name, or its number if the schema does not define it.
  void write_enum(capnp::DynamicEnum value) {
    KJ_IF_MAYBE (enumerant, value.getEnumerant()) return write_text(json_name(enumerant->getProto()));
    write_number(value.getRaw());
  }

  void write_proto_enum(capnp::StructSchema type, std::int32_t number) {
    for (const auto value : type.getFields())
      if (wire::proto_number(value) == number) return write_text(json_name(value.getProto()));
    write_number(number);
  }

  static bool is_always_short(capnp::Type type) {
    if (wire::is_proto_enum(type)) return false;
    if (const auto wrapped = wire::wrapped_value(type)) type = wrapped->getType();
    return !type.isStruct() && !type.isList() && !type.isText() && !type.isData() && !type.isEnum();
  }

  void write_list(capnp::DynamicList::Reader list, position pos) {
    const auto type = list.getSchema().getElementType();
    // Fail early if the number of elements alone shows that the list will not fit.
    const std::size_t shortest_element = type.isBool() || type.isVoid() ? 4 : 1;
    const std::size_t separator = style_ == layout::single_line ? 1 : 2;
    ensure_capacity(list.size() * (shortest_element + separator));
    write_members("[]", list.size(), is_always_short(type), pos, [&](std::size_t index, std::size_t indent) {
      write(list[static_cast<capnp::uint>(index)], type, {indent, false});
    });
  }

  void write_key(std::string_view key) {
    write_text(key);
    append(style_ == layout::single_line ? ":" : ": ");
  }

  void write_map(const map_index& map, position pos) {
    fields_visited_ += map.entries.size();
    const auto value_type = map.fields.value.getType();
    auto next = map.positions.begin();
    write_members("{}", map.positions.size(), false, pos, [&](std::size_t, std::size_t indent) {
      const auto& [key, entry_position] = *next++;
      write_key(key_text(key));
      write(map.entry(entry_position).get(map.fields.value), value_type, {indent, true});
    });
  }

  opaque_value parse_unknown_fields(capnp::DynamicStruct::Reader reader) {
    const auto type = reader.getSchema();
    if (!wire::is_proto_message(type)) return {};
    const auto source = reader.as<capnp::AnyStruct>();
    if (detail::pointer_at(source, 0).isNull()) return {};
    return parsers_.try_emplace(type, type).first->second.parse(source, parsing_budget_);
  }

  void write_struct(capnp::DynamicStruct::Reader reader, position pos) {
    const auto parsed = parse_unknown_fields(reader);
    if (parsed) reader = parsed.reader().getAs<capnp::DynamicStruct>(reader.getSchema());
    const auto first = fields_.size();
    const auto declared = reader.getSchema().getFields();
    fields_visited_ += declared.size();
    for (const auto field : declared)
      if (const auto output = choose_output(reader, field); output != field_output::nothing)
        fields_.emplace_back(field, output);
    write_members("{}", fields_.size() - first, false, pos, [&](std::size_t index, std::size_t indent) {
      const auto [field, output] = fields_[first + index];
      write_key(json_name(field.getProto()));
      if (output == field_output::null) return append("null");
      if (hides_secrets_ && is_secret(field)) return append(R"("<secret>")");
      if (output == field_output::default_value) open_defaults_.push_back(innermost_type(field.getType()));
      write(reader.get(field), field.getType(), {indent, true});
      if (output == field_output::default_value) open_defaults_.pop_back();
    });
    fields_.erase(fields_.begin() + static_cast<std::ptrdiff_t>(first), fields_.end());
  }

  field_output choose_output(capnp::DynamicStruct::Reader reader, capnp::StructSchema::Field field) const {
    const auto proto = field.getProto();
    const bool is_member = is_union_member(proto);
    if ((is_member && !is_active_member(reader, field)) || wire::is_hidden(field))
      return field_output::nothing;
    if (const auto type = field.getType(); !is_opaque(type)) {
      if (reader.has(field) || is_plain_wrapper(field)) return field_output::value;
      // The defaults of a recursive type describe an infinite value, so stop where a type would repeat.
      if (writes_pointer_defaults_ && has_explicit_default(proto) &&
          std::ranges::find(open_defaults_, innermost_type(type)) == open_defaults_.end())
        return field_output::default_value;
    }
    // The key shows which member of a union is set. The first member is set if there is no key.
    return is_member && proto.getDiscriminantValue() != 0 ? field_output::null : field_output::nothing;
  }

  static bool is_active_member(capnp::DynamicStruct::Reader reader, capnp::StructSchema::Field member) {
    KJ_IF_MAYBE (active, reader.which()) return *active == member;
    return false;
  }

  void write_members(std::string_view brackets, std::size_t count, bool are_short, position pos,
                     const auto& write_member) {
    const bool may_break_lines = style_ == layout::pretty && count > 1 && !are_short;
    const auto first = member_starts_.size();
    const auto multiline_count_before = multiline_count_;
    std::size_t longest = 0;
    text_ += brackets.front();
    for (std::size_t index = 0; index < count; ++index) {
      if (index > 0) append(style_ == layout::single_line ? "," : ", ");
      const auto start = text_.size();
      if (may_break_lines) member_starts_.push_back(start);
      write_member(index, pos.indent + (may_break_lines ? 2 : 0));
      longest = std::max(longest, text_.size() - start);
    }
    if (may_break_lines && (longest > max_inline_member_size || multiline_count_ > multiline_count_before))
      break_lines(first, pos);
    member_starts_.resize(first);
    text_ += brackets.back();
  }

  /// Puts each member on its own line, starting with the member at offset `member_starts_[first]`.
  void break_lines(std::size_t first, position pos) {
    const auto new_line = "\n" + std::string(pos.indent + 2, ' ');
    const std::string_view opening = pos.follows_name ? std::string_view(new_line) : " ";
    // Shift the JSON members within `text_` to make space for the line breaks, starting with the last member.
    // A line break replaces the space after each comma.
    auto source_end = text_.size();
    auto target_end =
        source_end + opening.size() + (member_starts_.size() - first - 1) * (new_line.size() - 1);
    ensure_capacity(target_end + 1 - source_end);
    text_.resize(target_end + 1, ' ');
    for (auto member = member_starts_.size(); member-- > first;) {
      const auto size = source_end - member_starts_[member];
      const std::string_view separator = member == first ? opening : new_line;
      std::memmove(&text_[target_end - size], &text_[member_starts_[member]], size);
      target_end -= size + separator.size();
      separator.copy(&text_[target_end], separator.size());
      source_end = member_starts_[member] - 1;
    }
    ++multiline_count_;
  }

  layout style_;
  bool hides_secrets_ = false;
  bool writes_pointer_defaults_ = true;
  std::vector<capnp::Type>
      open_defaults_;  // The types of the defaults that are being written, without lists.
  std::size_t max_expanded_size_;
  std::optional<std::size_t> max_bytes_;
  // The number of fields visited so far. It counts toward `max_expanded_size_`, because unset fields take
  // time to visit even though they produce no output.
  std::size_t fields_visited_ = 0;
  std::unordered_map<capnp::Schema, proto_layout::unknown_field_parser, wire::schema_hash> parsers_;
  detail::decode_budget parsing_budget_{0};
  std::string text_;
  // `fields_` and `member_starts_` are stacks. They hold the entries of all structs and lists that are still
  // being encoded, with those of the innermost one last.
  std::vector<std::pair<capnp::StructSchema::Field, field_output>> fields_;
  std::deque<std::size_t> member_starts_;  // The offset of each member in `text_`.
  std::size_t multiline_count_ = 0;        // The number of structs and lists split into lines so far.
};

result<std::string> catch_encoding_errors(const auto& encode) {
  try {
    return encode();
  } catch (const kj::Exception& failure) {
    return error{code::data_loss, "cannot encode the results as JSON: " + wire::describe_exception(failure)};
  }
}

}  // namespace

result<std::string> to_json_text(capnp::DynamicStruct::Reader results, std::optional<std::size_t> max_bytes) {
  return catch_encoding_errors([&] {
    return json_encoder(json_encoder::layout::pretty, results.totalSize(), max_bytes)
        .encode(results, results.getSchema());
  });
}

result<std::string> to_json_line(capnp::AnyPointer::Reader item, capnp::Type type,
                                 std::optional<std::size_t> max_bytes) {
  if (is_opaque(type)) return std::string("null");
  return catch_encoding_errors([&] {
    const auto value = read_pointer(item, type);
    return json_encoder(json_encoder::layout::single_line, item.targetSize(), max_bytes).encode(value, type);
  });
}

result<std::string> to_redacted_json(capnp::AnyPointer::Reader value, capnp::Type type) {
  if (is_opaque(type)) return std::string("null");
  return catch_encoding_errors([&] {
    json_encoder encoder(json_encoder::layout::single_line, value.targetSize(), std::nullopt);
    encoder.hide_secrets();
    return std::move(encoder).encode(read_pointer(value, type), type);
  });
}

result<std::string> default_to_json(capnp::StructSchema::Field field) {
  return catch_encoding_errors([&] {
    const auto unset = capnp::AnyStruct::Reader().as<capnp::DynamicStruct>(field.getContainingStruct());
    json_encoder encoder(json_encoder::layout::single_line, field.getProto().totalSize(), std::nullopt);
    encoder.omit_pointer_defaults();
    return std::move(encoder).encode(unset.get(field), field.getType());
  });
}

std::optional<json_details> details_to_json(const error_details& details, capnp::StructSchema results) {
  constexpr std::size_t max_bytes = 1u << 20;
  const auto type = wire::declared_error_type(results);
  if (!details || !type || type->getProto().getId() != details.type_id()) return std::nullopt;
  auto fields = to_json_line(details.content(), *type, max_bytes);
  if (!fields) return std::nullopt;
  return json_details{path_of(*type), *std::move(fields)};
}

}  // namespace troupe::reflection
