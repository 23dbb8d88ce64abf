// A single-pass JSON encoder for Cap'n Proto values, which implements the output functions of json.hpp.
//
// Cap'n Proto's own encoder builds two intermediate trees and copies invalid UTF-8 to its output. It also
// omits the defaults of pointer fields, and fails on an AnyPointer. For other input, the tests check that
// both encoders produce the same text.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/schema.capnp.h>
#include <kj/debug.h>
#include <kj/encoding.h>

#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "reflection/value_reader.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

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
  std::string encode(const value_reader& value) && {
    write(value, {});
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
    if (text_.size() + bytes + member_starts_.size() * sizeof(std::size_t) > *max_bytes_) throw_too_large();
    reserve(text_.size() + bytes);
  }

  [[noreturn]] void throw_too_large() const {
    kj::throwFatalException(
        {kj::Exception::Type::FAILED, __FILE__, __LINE__,
         kj::str("the JSON would take more than ", *max_bytes_,
                 " bytes; request less data at once, or use a binary encoding, such as gRPC")});
  }

  struct position {
    std::size_t indent = 0;
    bool follows_name = false;
  };

  /// What to write for a field.
  enum class field_output : std::uint8_t { nothing, value, default_value, null };

  void write(const value_reader& value, position pos) {
    if (text_.size() + fields_visited_ > max_expanded_size_)
      kj::throwFatalException(
          KJ_EXCEPTION(FAILED, "the JSON would be far larger than the message that it encodes"));
    ensure_capacity(0);
    const auto& type = value.type();
    switch (type.form) {
      case value_form::none:
      case value_form::opaque:
        return append("null");
      case value_form::boolean:
        return append(value.bits() != 0 ? "true" : "false");
      case value_form::signed_integer:
        return write_integer(value.as_signed(), type.width == 64);
      case value_form::unsigned_integer:
        return write_integer(value.bits(), type.width == 64);
      case value_form::real:
        return write_float(value.as_real());
      case value_form::text:
        return write_text(value.bytes());
      case value_form::data:  // Base64 is much smaller than an array of numbers.
        return write_base64(wire::data_of(value.bytes()));
      case value_form::enumeration:
        return write_enum(type, value.bits());
      case value_form::proto_enum:
        return write_proto_enum(type, value.unwrapped().as_signed());
      case value_form::list:
        return write_list(value, pos);
      case value_form::wrapper:
        return write(value.unwrapped(), pos);
      case value_form::map:
        return write_map(map_index(value), pos);
      case value_form::structure:
        return write_struct(value, pos);
    }
  }

  void append(std::string_view text) { text_ += text; }

  using number_buffer = std::array<char, 32>;

  void write_integer(auto number, bool is_quoted = false) {
    number_buffer digits;
    if (is_quoted) text_ += '"';
    append({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr});
    if (is_quoted) text_ += '"';
  }

  /// Like Cap'n Proto, writes 15 significant digits if they identify the number, and otherwise 17.
  void write_float(double number) {
    if (!std::isfinite(number))
      return append(std::isnan(number) ? R"("NaN")" : number > 0 ? R"("Infinity")" : R"("-Infinity")");
    number_buffer digits;
    auto* const first = digits.data();
    const auto print = [&](int precision) {
      return std::to_chars(first, first + digits.size(), number, std::chars_format::general, precision).ptr;
    };
    auto* end = print(15);
    if (double parsed = 0; std::from_chars(first, end, parsed).ec != std::errc() || parsed != number)
      end = print(17);
    append({first, std::remove(first, end, '+')});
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

  /// The loop has no branch, so that the compiler can vectorize it.
  static bool needs_escaping(std::string_view text) {
    int found = 0;
    for (const char byte : text) found |= (byte < ' ') | (byte > '~') | (byte == '"') | (byte == '\\');
    return found != 0;
  }

  void write_text(std::string_view text) {
    text_ += '"';
    for (auto rest = text; !rest.empty();) {
      ensure_capacity(rest.size());
      const auto chunk = rest.substr(0, first_chunk_size(rest));
      rest.remove_prefix(chunk.size());
      if (!needs_escaping(chunk)) {
        append(chunk);
        continue;
      }
      const auto quoted = json_string(chunk);
      text_.append(quoted, 1, quoted.size() - 2);
    }
    text_ += '"';
  }

  /// Writes the enumerant's name, or its number if the schema does not define it.
  void write_enum(const type_entry& type, std::uint64_t number) {
    number < type.enumerants().size() ? write_text(type.enumerants()[number]) : write_integer(number);
  }

  void write_proto_enum(const type_entry& type, std::int64_t number) {
    for (const auto& value : type.fields())
      if (value.proto_number == number) return write_text(value.name);
    write_integer(number);
  }

  static bool is_always_short(const type_entry& type) {
    return (type.form == value_form::wrapper ? *type.fields().front().type : type).form <= value_form::real;
  }

  void write_list(const value_reader& list, position pos) {
    const auto& type = *list.type().element;
    // Fail early if the number of elements alone shows that the list will not fit.
    const std::size_t shortest_element = type.form <= value_form::boolean ? 4 : 1;
    const std::size_t separator = style_ == layout::single_line ? 1 : 2;
    ensure_capacity(list.size() * (shortest_element + separator));
    write_members("[]", list.size(), is_always_short(type), pos, [&](std::size_t index, std::size_t indent) {
      write(list[static_cast<std::uint32_t>(index)], {indent, false});
    });
  }

  void write_map(const map_index& map, position pos) {
    fields_visited_ += map.entries.size();
    auto next = map.positions.begin();
    write_members("{}", map.positions.size(), false, pos, [&](std::size_t, std::size_t indent) {
      const auto& [key, entry_position] = *next++;
      write_text(key_text(key));
      write_separator(':');
      write(map.value_at(entry_position), {indent, true});
    });
  }

  void write_separator(char separator) {
    text_ += separator;
    if (style_ == layout::pretty) text_ += ' ';
  }

  void write_struct(const value_reader& value, position pos) {
    if (!value.type().is_proto_message) return write_fields(value, pos);
    const auto parsed = unknown_fields_.parse(value);
    write_fields(parsed ? value_reader(value.type(), parsed.reader()) : value, pos);
  }

  void write_fields(const value_reader& value, position pos) {
    const auto first = fields_.size();
    const auto declared = value.type().fields();
    fields_visited_ += declared.size();
    for (const auto& field : declared)
      if (const auto output = choose_output(value, field); output != field_output::nothing)
        fields_.emplace_back(&field, output);
    write_members("{}", fields_.size() - first, false, pos, [&](std::size_t index, std::size_t indent) {
      const auto [field, output] = fields_[first + index];
      append(field->json_key);
      if (style_ == layout::pretty) text_ += ' ';
      if (output == field_output::null) return append("null");
      if (hides_secrets_ && field->is_secret) return append(R"("<secret>")");
      if (output == field_output::default_value)
        open_defaults_.push_back(innermost_type(field->type->schema));
      write(value.get(*field), {indent, true});
      if (output == field_output::default_value) open_defaults_.pop_back();
    });
    fields_.resize(first);
  }

  field_output choose_output(const value_reader& value, const field_entry& field) const {
    if (!value.is_active(field) || field.is_hidden) return field_output::nothing;
    if (!field.is_opaque) {
      if (!value.is_null(field) || field.is_plain_wrapper()) return field_output::value;
      // The defaults of a recursive type describe an infinite value, so stop where a type would repeat.
      if (writes_pointer_defaults_ && field.has_explicit_default &&
          std::ranges::find(open_defaults_, innermost_type(field.type->schema)) == open_defaults_.end())
        return field_output::default_value;
    }
    // The key shows which member of a union is set. The first member is set if there is no key.
    return field.discriminant.value_or(0) != 0 ? field_output::null : field_output::nothing;
  }

  void write_members(std::string_view brackets, std::size_t count, bool are_short, position pos,
                     const auto& write_member) {
    const bool may_break_lines = style_ == layout::pretty && count > 1 && !are_short;
    const auto first = member_starts_.size();
    const auto multiline_count_before = multiline_count_;
    std::size_t longest = 0;
    text_ += brackets.front();
    for (std::size_t index = 0; index < count; ++index) {
      if (index > 0) write_separator(',');
      const auto start = text_.size();
      if (may_break_lines) member_starts_.push_back(start);
      write_member(index, pos.indent + (may_break_lines ? 2 : 0));
      longest = std::max(longest, text_.size() - start);
    }
    if (may_break_lines && (longest > max_inline_member_size || multiline_count_ > multiline_count_before))
      break_lines(first, pos);
    if (may_break_lines) member_starts_.resize(first);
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
  unknown_field_reader unknown_fields_;
  std::string text_;
  // `fields_` and `member_starts_` are stacks. They hold the entries of all structs and lists that are still
  // being encoded, with those of the innermost one last.
  std::vector<std::pair<const field_entry*, field_output>> fields_;
  std::vector<std::size_t> member_starts_;  // The offset of each member in `text_`.
  std::size_t multiline_count_ = 0;         // The number of structs and lists split into lines so far.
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
        .encode({type_table().of(results.getSchema()), results.as<capnp::AnyStruct>()});
  });
}

result<std::string> to_json_line(capnp::AnyPointer::Reader item, const type_entry& type,
                                 std::optional<std::size_t> max_bytes) {
  if (is_opaque(type.schema)) return std::string("null");
  return catch_encoding_errors([&] {
    return json_encoder(json_encoder::layout::single_line, item.targetSize(), max_bytes).encode({type, item});
  });
}

result<std::string> to_json_line(capnp::AnyPointer::Reader item, capnp::Type type,
                                 std::optional<std::size_t> max_bytes) {
  return to_json_line(item, type_table().of(type), max_bytes);
}

result<std::string> to_redacted_json(capnp::AnyPointer::Reader value, capnp::Type type) {
  if (is_opaque(type)) return std::string("null");
  return catch_encoding_errors([&] {
    json_encoder encoder(json_encoder::layout::single_line, value.targetSize(), std::nullopt);
    encoder.hide_secrets();
    return std::move(encoder).encode({type_table().of(type), value});
  });
}

result<std::string> default_to_json(const field_entry& field) {
  return catch_encoding_errors([&] {
    const value_reader unset(field.type->table.of(field.schema.getContainingStruct()),
                             capnp::AnyStruct::Reader());
    json_encoder encoder(json_encoder::layout::single_line, field.schema.getProto().totalSize(),
                         std::nullopt);
    encoder.omit_pointer_defaults();
    return std::move(encoder).encode(unset.get(field));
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
