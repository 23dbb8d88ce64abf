#include "http/codec/gzip.hpp"

#include <array>
#include <limits>
#include <memory>

#define ZLIB_CONST
#include <zlib.h>

#include "base/format_bytes.hpp"
#include "base/strings.hpp"

namespace troupe::http {

namespace {

// Adding 16 selects the gzip format instead of the zlib format.
constexpr int gzip_window_bits = MAX_WBITS + 16;
constexpr int default_memory_level = 8;

/// Returns true if the parameters of a content coding are "q=0", which means "not acceptable".
bool has_zero_weight(std::string_view parameters) {
  parameters = strings::trim(parameters);
  return parameters.starts_with("q=0") && parameters.find_first_not_of("0.", 2) == std::string_view::npos;
}

/// Passes the next part of `data` to zlib if it has used up its input. zlib counts bytes in 32 bits.
void refill_input(z_stream& stream, std::string_view& data) {
  if (stream.avail_in > 0) return;
  const auto part = data.substr(0, std::numeric_limits<uInt>::max());
  stream.next_in = reinterpret_cast<const Bytef*>(part.data());
  stream.avail_in = static_cast<uInt>(part.size());
  data.remove_prefix(part.size());
}

/// Calls `inflate` or `deflate` once, appends up to 16 KiB to `output`, and returns zlib's status.
int run_zlib(int (*function)(z_stream*, int), z_stream& stream, int flush_mode, std::string& output) {
  std::array<char, 16u << 10> buffer;
  stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
  stream.avail_out = static_cast<uInt>(buffer.size());
  const int status = function(&stream, flush_mode);
  output.append(buffer.data(), buffer.size() - stream.avail_out);
  return status;
}

}  // namespace

bool accepts_gzip(std::string_view accept_encoding) {
  const auto lowered = strings::to_lower(accept_encoding);
  bool accepts_any = false;
  for (std::string_view remaining = lowered; !remaining.empty();) {
    auto entry = strings::take_until(remaining, ',');
    const auto coding = strings::trim(strings::take_until(entry, ';'));
    if (coding == "gzip") return !has_zero_weight(entry);
    if (coding == "*") accepts_any = !has_zero_weight(entry);
  }
  return accepts_any;
}

std::string gzip(std::string_view data) {
  z_stream stream{};
  TROUPE_INVARIANT(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, gzip_window_bits, default_memory_level,
                                Z_DEFAULT_STRATEGY) == Z_OK);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> cleanup(&stream, deflateEnd);
  std::string output;
  int status = Z_OK;
  while (status == Z_OK) {
    refill_input(stream, data);
    status = run_zlib(deflate, stream, data.empty() ? Z_FINISH : Z_NO_FLUSH, output);
  }
  TROUPE_INVARIANT(status == Z_STREAM_END);
  return output;
}

std::size_t declared_gunzip_size(std::string_view data) {
  // A member ends with that size, as four little-endian bytes (RFC 1952, section 2.3.1).
  std::size_t size = 0;
  for (std::size_t i = 1; i <= std::min<std::size_t>(4, data.size()); ++i)
    size = size << 8 | static_cast<unsigned char>(data[data.size() - i]);
  return size;
}

result<std::string> gunzip(std::string_view data, std::size_t max_bytes, deflate_wrapper wrapper) {
  z_stream stream{};
  TROUPE_INVARIANT(inflateInit2(&stream, wrapper == deflate_wrapper::gzip ? gzip_window_bits : MAX_WBITS) ==
                   Z_OK);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> cleanup(&stream, inflateEnd);
  std::string output;
  int status = Z_OK;
  while (status == Z_OK) {
    refill_input(stream, data);
    status = run_zlib(inflate, stream, Z_NO_FLUSH, output);
    if (output.size() > max_bytes)
      return error{code::resource_exhausted,
                   "the decompressed data is larger than " + format_bytes(max_bytes) + "; send less data"};
    // The format allows several members in a row (RFC 1952, section 2.2).
    if (status == Z_STREAM_END && (stream.avail_in > 0 || !data.empty())) status = inflateReset(&stream);
  }
  if (status == Z_STREAM_END) return output;
  const std::string defect = stream.msg != nullptr ? stream.msg : "it is truncated";
  return error{code::invalid_argument,
               "the data is not valid gzip (" + defect + "); check that it matches the declared encoding"};
}

}  // namespace troupe::http
