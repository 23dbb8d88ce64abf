// Enforces `gateway.max_header_bytes` on a request head (the request line and headers) before KJ parses it.
// This class does no I/O.
//
// KJ's parser can use far more memory than the size of the head. It keeps an entry for every line. If a
// header that is registered in the `kj::HttpHeaderTable` is repeated, it also concatenates the values and
// keeps every intermediate copy. The scanner therefore counts toward the limit:
//
// - every byte of the head;
// - 32 extra bytes per line, as in HTTP/2;
// - for each repeated registered header, the size of the head up to that point.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <kj/compat/http.h>

namespace troupe::gateway {

/// Enforces a size limit on an HTTP request's request line and headers before KJ parses them. Not
/// thread-safe.
class header_scanner {
 public:
  /// `table` must outlive the scanner.
  header_scanner(const kj::HttpHeaderTable& table, std::size_t max_bytes)
      : table_(table), max_bytes_(max_bytes) {}

  /// Scans `input` up to the blank line that ends the current request's headers, and returns the number of
  /// bytes consumed. After that line, the next call starts on a new request. Returns `std::nullopt` if the
  /// request line and headers exceed the limit.
  std::optional<std::size_t> scan(std::string_view input);
  std::size_t max_bytes() const { return max_bytes_; }

 private:
  struct head {
    std::size_t bytes = 0, overhead = 0;
    std::uint64_t seen_headers = 0;  // a bit set of the headers seen so far, by KJ header ID
    bool is_in_name = true;
    char last = '\n', before_last = '\n';
  };

  void add_to_name(char byte);

  const kj::HttpHeaderTable& table_;
  const std::size_t max_bytes_;
  head head_;
  std::string name_;  // the header name on the current line
};

}  // namespace troupe::gateway
