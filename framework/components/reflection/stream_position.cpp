#include "reflection/stream_position.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

#include <kj/debug.h>
#include <kj/encoding.h>

#include "base/json_writer.hpp"
#include "base/strings.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

/// Returns `text` if it can be an event ID as it is. Otherwise percent-encodes it and adds double quotes.
std::string escape_event_id(std::string text) {
  const auto is_printable_ascii = [](char byte) { return byte >= ' ' && byte <= '~'; };
  if (!text.empty() && text.front() != '"' && text.front() != ' ' && text.back() != ' ' &&
      std::ranges::all_of(text, is_printable_ascii))
    return text;
  return kj::str('"', kj::encodeUriComponent(wire::data_of(text)), '"').cStr();
}

/// The inverse of `escape_event_id`. Returns nullopt if `event_id` is malformed.
std::optional<std::string> unescape_event_id(std::string_view event_id) {
  if (!event_id.starts_with('"')) return std::string(event_id);
  if (event_id.size() < 2 || !event_id.ends_with('"')) return std::nullopt;
  const auto bytes = kj::decodeBinaryUriComponent(kj::arrayPtr(event_id.data() + 1, event_id.size() - 2));
  if (bytes.hadErrors) return std::nullopt;
  return std::string(bytes.begin(), bytes.end());
}

/// Throws `kj::Exception` if positions cannot have this type.
std::string position_text(const capnp::DynamicValue::Reader& position) {
  switch (position.getType()) {
    case capnp::DynamicValue::BOOL:
      return position.as<bool>() ? "true" : "false";
    case capnp::DynamicValue::INT:
      return std::to_string(position.as<std::int64_t>());
    case capnp::DynamicValue::UINT:
      return std::to_string(position.as<std::uint64_t>());
    case capnp::DynamicValue::ENUM: {
      const auto value = position.as<capnp::DynamicEnum>();
      KJ_IF_MAYBE (enumerant, value.getEnumerant()) return wire::text_of(enumerant->getProto().getName());
      return std::to_string(value.getRaw());
    }
    case capnp::DynamicValue::TEXT:
      return wire::text_of(position.as<capnp::Text>());
    case capnp::DynamicValue::DATA:
      return kj::encodeBase64(position.as<capnp::Data>()).cStr();
    default:
      kj::throwFatalException(KJ_EXCEPTION(FAILED, "it must be an integer, Bool, enum, Text or Data"));
  }
}

/// The inverse of `position_text`. Returns false if `text` is not a value of the field's type.
bool set_position(capnp::DynamicStruct::Builder params, capnp::StructSchema::Field field,
                  const std::string& text) {
  const capnp::Text::Reader as_text(text.c_str(), text.size());
  const auto type = field.getType();
  const auto set_integer = [&](auto zero) {
    const auto number = strings::parse_number<decltype(zero)>(text);
    if (number) params.set(field, *number);
    return number.has_value();
  };
  if (is_integer(type)) return visit_integer_type(type, set_integer);
  if (type.isBool() && (text == "true" || text == "false")) return params.set(field, text == "true"), true;
  if (type.isText()) return params.set(field, as_text), true;
  if (type.isEnum()) {
    KJ_IF_MAYBE (enumerant, type.asEnum().findEnumerantByName(as_text))
      return params.set(field, capnp::DynamicEnum(*enumerant)), true;
    return set_integer(std::uint16_t{});
  }
  const auto bytes = type.isData() ? decode_base64(text) : std::nullopt;
  if (bytes) params.set(field, capnp::Data::Reader(*bytes));
  return bytes.has_value();
}

}  // namespace

result<std::string> format_position(const method_view& method, capnp::AnyPointer::Reader item) {
  try {
    const auto fields = item.getAs<capnp::DynamicStruct>(method.result_item_type->asStruct());
    return escape_event_id(position_text(fields.get(method.resume_fields->second)));
  } catch (const kj::Exception& failure) {
    return error{code::data_loss,
                 "cannot read the position of a stream item: " + wire::describe_exception(failure)};
  }
}

result<void> fill_position(const method_view& method, std::string_view event_id,
                           capnp::DynamicStruct::Builder params) {
  constexpr std::size_t max_quoted_bytes = 100;
  const auto field = method.resume_fields->first;
  if (const auto text = unescape_event_id(event_id); text && set_position(params, field, *text)) return {};
  return error{code::invalid_argument, "Last-Event-ID " + json_string(event_id.substr(0, max_quoted_bytes)) +
                                           " is not a position of type " + type_name(field.getType()) +
                                           "; send the ID of an event of this stream unchanged"};
}

}  // namespace troupe::reflection
