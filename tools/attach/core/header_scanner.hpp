// Finds the values of one header in the bytes that an HTTP/2 server sends (RFC 9113). nghttp2 decompresses
// the headers.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

struct nghttp2_hd_inflater;

namespace troupe::attach {

/// Not thread-safe. It finds nothing more after malformed input.
class header_scanner {
 public:
  explicit header_scanner(std::string name);

  /// Takes the next bytes of the connection, and returns the values that end in them.
  std::vector<std::string> scan(std::string_view bytes);

 private:
  void inflate(std::string_view block, bool is_last, std::vector<std::string>& values);

  std::string name_;
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_;  // null after an error
  std::string frame_;              // the part of the current frame that has arrived
  std::size_t bytes_to_skip_ = 0;  // the rest of a frame that has no headers
};

}  // namespace troupe::attach
