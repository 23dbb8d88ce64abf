#include "reflection/stream_position.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>

#include <kj/debug.h>
#include <kj/encoding.h>

#include "base/json_writer.hpp"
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

template <class Integer>
bool set_integer_position(capnp::DynamicStruct::Builder params, capnp::StructSchema::Field field,
                          const std::string& text) {
  Integer number{};
  const auto* const end = text.data() + text.size();
  const auto [parsed_end, status] = std::from_chars(text.data(), end, number);
  if (status != std::errc{} || parsed_end != end) return false;
  params.set(field, number);
  return true;
}

/// The inverse of `position_text`. Returns false if `text` is not a value of the field's type.
bool set_position(capnp::DynamicStruct::Builder params, capnp::StructSchema::Field field,
                  const std::string& text) {
  const capnp::Text::Reader as_text(text.c_str(), text.size());
  switch (field.getType().which()) {
    case capnp::schema::Type::BOOL:
      if (text != "true" && text != "false") return false;
      return params.set(field, text == "true"), true;
    case capnp::schema::Type::INT8:
      return set_integer_position<std::int8_t>(params, field, text);
    case capnp::schema::Type::INT16:
      return set_integer_position<std::int16_t>(params, field, text);
    case capnp::schema::Type::INT32:
      return set_integer_position<std::int32_t>(params, field, text);
    case capnp::schema::Type::INT64:
      return set_integer_position<std::int64_t>(params, field, text);
    case capnp::schema::Type::UINT8:
      return set_integer_position<std::uint8_t>(params, field, text);
    case capnp::schema::Type::UINT16:
      return set_integer_position<std::uint16_t>(params, field, text);
    case capnp::schema::Type::UINT32:
      return set_integer_position<std::uint32_t>(params, field, text);
    case capnp::schema::Type::UINT64:
      return set_integer_position<std::uint64_t>(params, field, text);
    case capnp::schema::Type::ENUM:
      KJ_IF_MAYBE (enumerant, field.getType().asEnum().findEnumerantByName(as_text))
        return params.set(field, capnp::DynamicEnum(*enumerant)), true;
      return set_integer_position<std::uint16_t>(params, field, text);
    case capnp::schema::Type::TEXT:
      return params.set(field, as_text), true;
    case capnp::schema::Type::DATA: {
      const auto bytes = decode_base64(text);
      if (bytes) params.set(field, capnp::Data::Reader(*bytes));
      return bytes.has_value();
    }
    default:
      return false;
  }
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
