#include "output.hpp"

#include <algorithm>
#include <string>

namespace troupe::demo {

void print_wrapped(std::string_view text, std::FILE* stream) {
  constexpr std::size_t max_columns = 100;
  std::string lines;
  while (!text.empty()) {
    auto length = std::min(text.find('\n'), text.size());
    if (length > max_columns) length = std::min(text.rfind(' ', max_columns), max_columns);
    lines.append(text.substr(0, length)).push_back('\n');
    text.remove_prefix(length);
    if (text.starts_with(' ') || text.starts_with('\n')) text.remove_prefix(1);
  }
  std::fputs(lines.c_str(), stream);
  std::fflush(stream);
}

}  // namespace troupe::demo
