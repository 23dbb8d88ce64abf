// The gzip content coding (RFC 9110, section 8.4.1.3). The functions are thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

namespace troupe::http {

/// Smaller messages are never compressed, because they fit into one packet anyway.
inline constexpr std::size_t min_compressed_bytes = 1024;

/// Returns true if the value of an Accept-Encoding header, or of its gRPC or Connect equivalent, allows gzip.
bool accepts_gzip(std::string_view accept_encoding);

/// Compresses `data` at the fastest level.
std::string gzip(std::string_view data);

/// Returns the decompressed size that the last gzip member in `data` declares, without verifying it.
std::size_t declared_gunzip_size(std::string_view data);

/// What surrounds the compressed data. HTTP and gRPC call the zlib format (RFC 1950) "deflate".
enum class deflate_wrapper : bool { gzip, zlib };

/// Decompresses `data`. Errors: `resource_exhausted` as soon as the output exceeds `max_bytes`;
/// `invalid_argument` if `data` is not complete and valid gzip.
result<std::string> gunzip(std::string_view data, std::size_t max_bytes,
                           deflate_wrapper wrapper = deflate_wrapper::gzip);

}  // namespace troupe::http
