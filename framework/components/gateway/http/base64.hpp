// Base64 (RFC 4648) for strings, as gRPC-Web and Connect use it. KJ does the conversion.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include <kj/encoding.h>

namespace troupe::gateway {

inline std::string encode_base64(std::string_view bytes) {
  const auto text = kj::encodeBase64(kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
  return {text.begin(), text.size()};
}

inline std::string encode_unpadded_base64(std::string_view bytes) {
  auto text = encode_base64(bytes);
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

/// Accepts the standard and the URL-safe alphabet, with or without padding. Returns nullopt for other input.
inline std::optional<std::string> decode_base64(std::string text) {
  std::replace(text.begin(), text.end(), '-', '+');
  std::replace(text.begin(), text.end(), '_', '/');
  const auto bytes = kj::decodeBase64(kj::arrayPtr(text.c_str(), text.size()));
  if (bytes.hadErrors) return std::nullopt;
  return std::string(bytes.begin(), bytes.end());
}

}  // namespace troupe::gateway
