// Fuzzes the parser of OTLP headers and the sanitizer of label values. Neither may let through text that
// could alter the HTTP request or the scrape that contains it.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/key_value_list.hpp"
#include "base/utf8.hpp"
#include "expect.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::string_view separators("\r\n\0", 3);
  if (const auto headers = parse_header_list(text))
    for (const auto& [name, value] : *headers) {
      fuzz::expect(!name.empty() && name.find_first_of(": ") == std::string::npos,
                   "a header name is a token");
      fuzz::expect((name + value).find_first_of(separators) == std::string::npos, "a header is one line");
    }
  const auto label = to_printable_utf8(text, 256);
  fuzz::expect(label.size() <= 256, "a label value is bounded");
  fuzz::expect(label.find_first_of(separators) == std::string::npos, "a label value is one line");
  fuzz::expect(to_printable_utf8(label, 256) == label, "a sanitized label value is valid");
  return 0;
}
