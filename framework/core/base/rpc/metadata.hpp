// The rules for the headers and trailers of a response. A handler's entries are checked when it adds them,
// and again when the caller receives them, so a gateway can copy them into an HTTP response as they are.
//
// Source: "Custom-Metadata" in "gRPC over HTTP2" in the gRPC repository.
#pragma once

#include <cstddef>
#include <string_view>

#include <troupe/metadata.hpp>
#include <troupe/result.hpp>

namespace troupe::rpc {

/// The limit on the headers of a response, and separately on its trailers, as `entry_bytes` counts them. It
/// is twice gRPC's default.
inline constexpr std::size_t max_response_metadata_bytes = 16u << 10;

/// Returns the size of a metadata entry as HTTP/2 counts it.
constexpr std::size_t entry_bytes(std::string_view key, std::string_view value) {
  return key.size() + value.size() + 32;
}

constexpr bool is_binary_key(std::string_view key) { return key.ends_with("-bin"); }

/// Returns true if a request header describes one hop of HTTP, gRPC or Connect, so that a proxy must not pass
/// it on.
bool is_protocol_header(std::string_view key);

/// Returns `invalid_argument` if gRPC cannot carry the entry. `side` is "request" or "response".
result<void> check_entry_syntax(std::string_view side, std::string_view key, std::string_view value);

struct response_metadata {
  bool empty() const { return headers.empty() && trailers.empty(); }

  metadata_list headers = {}, trailers = {};
};

/// Returns an empty list, for functions that return a reference.
const metadata_list& no_metadata();

/// Returns `invalid_argument` if the entry is malformed, or if its key is reserved for a protocol or a proxy.
result<void> check_response_entry(std::string_view key, std::string_view value);

/// Appends an entry to the headers or the trailers of a response. Errors: those of `check_response_entry`,
/// and `resource_exhausted` if `entries` would exceed `max_response_metadata_bytes`.
result<void> add_response_entry(metadata_list& entries, std::string_view key, std::string_view value);

/// Appends `overrides` to `entries`, after removing the entries that have one of their keys.
void override_metadata(metadata_list& entries, metadata_list overrides);

}  // namespace troupe::rpc
