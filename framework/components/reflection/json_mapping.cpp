#include "reflection/json_mapping.hpp"

#include <algorithm>
#include <utility>

#include <kj/encoding.h>

namespace troupe::reflection {

std::vector<std::string_view> enum_json_names(capnp::Type type) {
  std::vector<std::string_view> names;
  if (type.isEnum()) {
    for (const auto enumerant : type.asEnum().getEnumerants())
      names.push_back(json_name(enumerant.getProto()));
  } else {
    for (const auto value : type.asStruct().getFields())
      if (wire::proto_number(value)) names.push_back(json_name(value.getProto()));
  }
  return names;
}

std::optional<kj::Array<kj::byte>> decode_base64(std::string_view text) {
  std::string standard;
  if (text.find('-') != std::string_view::npos || text.find('_') != std::string_view::npos) {
    standard = text;
    std::ranges::replace(standard, '-', '+');
    std::ranges::replace(standard, '_', '/');
    text = standard;
  }
  auto bytes = kj::decodeBase64(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) return std::nullopt;
  return kj::Array<kj::byte>(std::move(bytes));
}

capnp::DynamicValue::Reader unwrap(const capnp::DynamicValue::Reader& wrapper) {
  const auto reader = wrapper.as<capnp::DynamicStruct>();
  return reader.get(reader.getSchema().getFields()[0]);
}

}  // namespace troupe::reflection
