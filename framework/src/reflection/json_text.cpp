// The other half of json.hpp: values as JSON, in one pass. Cap'n Proto's own encoder builds two trees on the
// way, and passes on bytes that are no UTF-8; else the tests hold this to the very text of that one.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstring>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/schema.capnp.h>
#include <kj/debug.h>
#include <kj/encoding.h>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"

namespace troupe::reflection {

namespace {

using value_reader = capnp::DynamicValue::Reader;

class json_text {
 public:
  enum class layout : bool { line, for_people };
  json_text(layout how, capnp::MessageSize input, std::optional<std::size_t> bytes_max)
      : how_(how), size_max_(base_size_max + growth_max * input.wordCount * sizeof(capnp::word)) {
    const std::size_t input_bytes = input.wordCount * sizeof(capnp::word);
    if (bytes_max) bytes_max_ = std::max(*bytes_max, input_bytes / 2 * 3);
    // Enough for a large text or base64 value, so that the output is not copied while it grows.
    reserve(usual_bytes + input_bytes / 5 * 7);
  }

  /// Throws kj::Exception.
  std::string of(const value_reader& value, capnp::Type type) && {
    write(value, type, {});
    make_room(0);
    return std::move(text_);
  }

 private:
  static constexpr std::size_t usual_bytes = 256;
  /// Long values are converted in pieces of this size. A multiple of 3, so that base64 needs no padding.
  static constexpr std::size_t piece_bytes = 48u << 10;
  /// For people, members share a line where none is longer.
  static constexpr std::size_t short_member = 50;

  /// Void values and empty structs take no space in a message, so a short message can describe any amount of
  /// JSON. The output may have this many bytes, plus growth_max for each byte of the message.
  static constexpr std::size_t base_size_max = 32u << 20;
  static constexpr std::size_t growth_max = 32;

  /// With a limit, output of more than this size is never copied to a larger buffer.
  static constexpr std::size_t copied_bytes_max = 8u << 20;
  /// Covers what is written between two checks of the limit: at most one piece, with every byte escaped.
  static constexpr std::size_t slack_bytes = 8 * piece_bytes;

  /// Reserving the whole limit is cheap, because pages are not resident until they are written.
  void reserve(std::size_t bytes) {
    if (bytes_max_ && bytes > copied_bytes_max) bytes = *bytes_max_ + slack_bytes;
    if (bytes > text_.capacity()) text_.reserve(bytes);
  }

  /// Throws kj::Exception if `bytes` more would exceed the limit.
  void make_room(std::size_t bytes) {
    if (!bytes_max_) return;
    if (text_.size() + bytes + starts_.size() * sizeof(std::size_t) > *bytes_max_)
      kj::throwFatalException(
          {kj::Exception::Type::FAILED, __FILE__, __LINE__,
           kj::str("the JSON would take more than ", *bytes_max_,
                   " bytes. Request less data at once, or use the binary encoding (gateway.rpc_listen)")});
    reserve(text_.size() + bytes);
  }

  struct place {
    std::size_t indent = 0;
    bool follows_name = false;
  };

  void write(const value_reader& value, capnp::Type type, place at) {
    if (text_.size() + fields_visited_ > size_max_)
      kj::throwFatalException(KJ_EXCEPTION(FAILED, "the JSON would be far larger than the message"));
    make_room(0);
    switch (value.getType()) {
      case capnp::DynamicValue::VOID:
        return put("null");
      case capnp::DynamicValue::BOOL:
        return put(value.as<bool>() ? "true" : "false");
      case capnp::DynamicValue::INT:
        return write_number(value.as<std::int64_t>(), type.isInt64() ? "\"" : "");
      case capnp::DynamicValue::UINT:
        return write_number(value.as<std::uint64_t>(), type.isUInt64() ? "\"" : "");
      case capnp::DynamicValue::FLOAT:
        return write_float(value.as<double>());
      case capnp::DynamicValue::TEXT:
        return write_text(value.as<capnp::Text>());
      case capnp::DynamicValue::DATA:  // a list of numbers would be four times as long
        return write_base64(value.as<capnp::Data>());
      case capnp::DynamicValue::ENUM:
        return write_enum(value.as<capnp::DynamicEnum>());
      case capnp::DynamicValue::LIST:
        return write_list(value.as<capnp::DynamicList>(), at);
      case capnp::DynamicValue::STRUCT:
        return write_struct(value.as<capnp::DynamicStruct>(), at);
      case capnp::DynamicValue::CAPABILITY:
      case capnp::DynamicValue::ANY_POINTER:
      case capnp::DynamicValue::UNKNOWN:
        break;
    }
    KJ_FAIL_REQUIRE("they hold an AnyPointer or a capability");
  }

  void put(std::string_view more) { text_ += more; }

  void write_number(auto number, std::string_view quote = "") {
    const auto digits = kj::toCharSequence(number);
    text_.append(quote).append(digits.begin(), digits.size()).append(quote);
  }

  void write_float(double number) {
    if (std::isfinite(number)) return write_number(number);
    put(std::isnan(number) ? R"("NaN")" : number > 0 ? R"("Infinity")" : R"("-Infinity")");
  }

  void write_base64(capnp::Data::Reader bytes) {
    text_ += '"';
    for (std::size_t offset = 0; offset < bytes.size(); offset += piece_bytes) {
      make_room(0);
      const auto piece = kj::encodeBase64(bytes.slice(offset, std::min(offset + piece_bytes, bytes.size())));
      text_.append(piece.begin(), piece.size());
    }
    text_ += '"';
  }

  /// The length of the first piece of `text`, which does not end inside a UTF-8 character.
  static std::size_t first_piece_size(std::string_view text) {
    if (text.size() <= piece_bytes) return text.size();
    for (auto size = piece_bytes; size + 4 > piece_bytes; --size)
      if ((static_cast<unsigned char>(text[size]) & 0xc0) != 0x80) return size;
    return piece_bytes;
  }

  void write_text(kj::StringPtr text) {
    const auto is_plain = [](char one) { return one >= ' ' && one <= '~' && one != '"' && one != '\\'; };
    text_ += '"';
    for (std::string_view rest(text.begin(), text.size()); !rest.empty();) {
      make_room(rest.size());
      const auto piece = rest.substr(0, first_piece_size(rest));
      rest.remove_prefix(piece.size());
      if (std::all_of(piece.begin(), piece.end(), is_plain)) {
        put(piece);
        continue;
      }
      const auto quoted = json_string(piece);
      text_.append(quoted, 1, quoted.size() - 2);
    }
    text_ += '"';
  }

  /// By its number where the schema does not have it.
  void write_enum(capnp::DynamicEnum value) {
    KJ_IF_MAYBE (known, value.getEnumerant()) return write_text(known->getProto().getName());
    write_number(value.getRaw());
  }

  static bool is_always_short(capnp::Type type) {
    return !type.isStruct() && !type.isList() && !type.isText() && !type.isData() && !type.isEnum();
  }

  void write_list(capnp::DynamicList::Reader list, place at) {
    const auto type = list.getSchema().getElementType();
    // The length alone can show that the list will not fit.
    const std::size_t shortest_element = type.isBool() || type.isVoid() ? 4 : 1;
    const std::size_t separator = how_ == layout::line ? 1 : 2;
    make_room(list.size() * (shortest_element + separator));
    write_members("[]", list.size(), is_always_short(type), at, [&](std::size_t index, std::size_t indent) {
      write(list[static_cast<capnp::uint>(index)], type, {indent, false});
    });
  }

  /// A pointer that is null is left out, unless it alone tells which member of the union is set.
  void write_struct(capnp::DynamicStruct::Reader from, place at) {
    const auto first = fields_.size();
    fields_visited_ += from.getSchema().getFields().size();
    for (const auto field : from.getSchema().getFields())
      if (from.has(field) || is_chosen_later(from, field)) fields_.push_back(field);
    write_members("{}", fields_.size() - first, false, at, [&](std::size_t index, std::size_t indent) {
      const auto field = fields_[first + index];
      write_text(field.getProto().getName());
      put(how_ == layout::line ? ":" : ": ");
      if (!from.has(field)) return put("null");
      write(from.get(field), field.getType(), {indent, true});
    });
    fields_.erase(fields_.begin() + static_cast<std::ptrdiff_t>(first), fields_.end());
  }

  /// Whether it is the member of the union that is set, and not its first one.
  static bool is_chosen_later(capnp::DynamicStruct::Reader from, capnp::StructSchema::Field field) {
    if (field.getProto().getDiscriminantValue() == 0) return false;
    KJ_IF_MAYBE (chosen, from.which()) return *chosen == field;
    return false;
  }

  void write_members(std::string_view brackets, std::size_t count, bool are_short, place at,
                     const auto& write_one) {
    const bool may_break = how_ == layout::for_people && count > 1 && !are_short;
    const auto first = starts_.size();
    const auto broken_before = broken_;
    std::size_t longest = 0;
    text_ += brackets.front();
    for (std::size_t index = 0; index < count; ++index) {
      if (index > 0) put(how_ == layout::line ? "," : ", ");
      const auto start = text_.size();
      if (may_break) starts_.push_back(start);
      write_one(index, at.indent + (may_break ? 2 : 0));
      longest = std::max(longest, text_.size() - start);
    }
    if (may_break && (longest > short_member || broken_ > broken_before)) break_lines(first, at);
    starts_.resize(first);
    text_ += brackets.back();
  }

  /// A line for each of the members that begin at `starts_[first]` and behind it.
  void break_lines(std::size_t first, place at) {
    const auto new_line = "\n" + std::string(at.indent + 2, ' ');
    const std::string_view opening = at.follows_name ? std::string_view(new_line) : " ";
    // The members move in place, last one first. A line break replaces the space after each comma.
    auto source_end = text_.size();
    auto target_end = source_end + opening.size() + (starts_.size() - first - 1) * (new_line.size() - 1);
    make_room(target_end + 1 - source_end);
    text_.resize(target_end + 1, ' ');
    for (auto member = starts_.size(); member-- > first;) {
      const auto size = source_end - starts_[member];
      const std::string_view separator = member == first ? opening : new_line;
      std::memmove(&text_[target_end - size], &text_[starts_[member]], size);
      target_end -= size + separator.size();
      separator.copy(&text_[target_end], separator.size());
      source_end = starts_[member] - 1;
    }
    ++broken_;
  }

  layout how_;
  std::size_t size_max_;
  std::optional<std::size_t> bytes_max_;
  std::size_t fields_visited_ = 0;  // unset fields produce no output but take time
  std::string text_;
  // Of all structs and lists that are being written, the innermost last:
  std::vector<capnp::StructSchema::Field> fields_;
  std::deque<std::size_t> starts_;  // of their members, in the text
  std::size_t broken_ = 0;          // how many have got lines of their own
};

/// `measure` gives the size of the value and `read` the value. Both may throw kj::Exception.
result<std::string> encoded(json_text::layout how, capnp::Type type, std::optional<std::size_t> bytes_max,
                            const auto& measure, const auto& read) {
  try {
    return json_text(how, measure(), bytes_max).of(read(), type);
  } catch (const kj::Exception& problem) {
    return error{code::data_loss, "the results cannot be written as JSON: " + wire::reason_of(problem)};
  }
}

}  // namespace

result<std::string> to_json_text(capnp::DynamicStruct::Reader results, std::optional<std::size_t> bytes_max) {
  const auto measure = [&] { return results.totalSize(); };
  return encoded(json_text::layout::for_people, results.getSchema(), bytes_max, measure,
                 [&] { return results; });
}

result<std::string> to_json_line(capnp::AnyPointer::Reader item, capnp::Type type,
                                 std::optional<std::size_t> bytes_max) {
  const auto measure = [&] { return item.targetSize(); };
  return encoded(json_text::layout::line, type, bytes_max, measure, [&] {
    return type.isStruct() ? value_reader(item.getAs<capnp::DynamicStruct>(type.asStruct()))
           : type.isList() ? value_reader(item.getAs<capnp::DynamicList>(type.asList()))
           : type.isText() ? value_reader(item.getAs<capnp::Text>())
                           : value_reader(item.getAs<capnp::Data>());
  });
}

}  // namespace troupe::reflection
