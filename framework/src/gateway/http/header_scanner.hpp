// Enforces `gateway.max_header_bytes` on the bytes of a request head before KJ parses them. Sans-IO.
//
// KJ's parser needs far more memory than the head has bytes. It keeps an entry for every line. It also joins
// the values of a repeated header that is in its table, and keeps every intermediate copy. So a head counts
// as its bytes, plus 32 for each line as in HTTP/2, plus all of its earlier bytes for each such repetition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <kj/compat/http.h>

namespace troupe::gateway {

/// Not thread-safe.
class header_scanner {
 public:
  /// `table` must outlive the scanner.
  header_scanner(const kj::HttpHeaderTable& table, std::size_t bytes_max)
      : table_(table), bytes_max_(bytes_max) {}

  /// Consumes `input` up to the end of the current head, and returns the number of bytes consumed. The next
  /// call starts a new head if this one has ended. Returns nothing if the head exceeds the limit.
  std::optional<std::size_t> scan(std::string_view input);
  std::size_t bytes_max() const { return bytes_max_; }

 private:
  struct head {
    std::size_t bytes = 0, overhead = 0;
    std::uint64_t seen_headers = 0;  // a bit for each ID in the table
    bool is_in_name = true;
    char last = '\n', before_last = '\n';
  };

  void add_to_name(char byte);

  const kj::HttpHeaderTable& table_;
  const std::size_t bytes_max_;
  head head_;
  std::string name_;  // of the current line's header
};

}  // namespace troupe::gateway
