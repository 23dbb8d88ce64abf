#include "reflection/json_document.hpp"

#include <algorithm>
#include <bit>
#include <limits>
#include <nlohmann/json.hpp>
#include <vector>

namespace troupe::reflection {

namespace {

bool is_tab_or_line_break(char byte) { return byte == '\n' || byte == '\r' || byte == '\t'; }

/// Replaces tabs and line breaks between tokens with spaces, to limit the memory that invalid input can use.
/// To report a syntax error, nlohmann's parser copies the recent input several times, and expands each
/// control character to eight bytes.
std::string normalize_whitespace(std::string_view text) {
  std::string normalized(text);
  bool in_string = false;
  for (std::size_t i = 0; i < normalized.size(); ++i) {
    auto& byte = normalized[i];
    if (byte == '"')
      in_string = !in_string;
    else if (in_string && byte == '\\')
      ++i;
    else if (!in_string && is_tab_or_line_break(byte))
      byte = ' ';
  }
  return normalized;
}

/// Rewrites nlohmann's parse error `message` with the line and column of the error in `text`. `consumed` is
/// the number of bytes that the parser has read, including the offending one.
std::string format_syntax_error(std::string_view text, std::size_t consumed, std::string_view message) {
  // Strip the prefix of a message such as "[json.exception.parse_error.101] parse error at line 1, column 2:
  // ...".
  message.remove_prefix(std::min(message.find("] ") + 2, message.size()));
  if (message.starts_with("parse error")) message.remove_prefix(message.find(": ") + 2);
  const auto before = text.substr(0, std::max<std::size_t>(consumed, 1) - 1);
  const auto line = 1 + std::count(before.begin(), before.end(), '\n');
  const auto column = consumed - (before.rfind('\n') + 1);
  constexpr std::size_t max_message_bytes = 300;  // The message can quote a token of any length.
  return "invalid JSON at line " + std::to_string(line) + ", column " + std::to_string(column) + ": " +
         std::string(message.substr(0, max_message_bytes)) +
         (message.size() > max_message_bytes ? "..." : "");
}

}  // namespace

/// Implements nlohmann's SAX interface. A handler returns false to stop the parser.
class json_document::builder {
 public:
  builder(json_document& document, std::string_view text) : document_(document), text_(text) {}

  bool null() { return add(kind::null, 0); }
  bool boolean(bool flag) { return add(kind::boolean, flag ? 1 : 0); }
  bool number_integer(std::int64_t number) { return add(kind::negative, static_cast<std::uint64_t>(number)); }
  bool number_unsigned(std::uint64_t number) { return add(kind::natural, number); }
  bool number_float(double number, const std::string&) {
    return add(kind::real, std::bit_cast<std::uint64_t>(number));
  }
  bool string(const std::string& text) {
    const auto offset = document_.strings_.size();
    document_.strings_.append(text.c_str(), text.size() + 1);
    return add(kind::string, offset, static_cast<std::uint32_t>(text.size()));
  }
  bool key(const std::string& text) { return string(text); }
  static bool binary(const nlohmann::json::binary_t&) { return false; }  // Never called for JSON.
  bool start_object(std::size_t) { return open_container(kind::object); }
  bool end_object() { return close_container(); }
  bool start_array(std::size_t) { return open_container(kind::array); }
  bool end_array() { return close_container(); }
  bool parse_error(std::size_t consumed, const std::string&, const nlohmann::json::exception& failure) {
    error_message_ = format_syntax_error(text_, consumed, failure.what());
    return false;
  }

  const std::string& error_message() const { return error_message_; }

 private:
  bool add(kind type, std::uint64_t payload, std::uint32_t size = 0) {
    if (!open_containers_.empty()) ++open_containers_.back()->size;
    document_.entries_.push_back({type, size, payload});
    return true;
  }
  bool open_container(kind type) {
    if (open_containers_.size() == max_json_depth) {
      error_message_ = "the JSON is nested deeper than " + std::to_string(max_json_depth) + " levels";
      return false;
    }
    add(type, 0);
    open_containers_.push_back(&document_.entries_.back());
    return true;
  }
  bool close_container() {
    open_containers_.back()->payload = document_.entries_.size();
    open_containers_.pop_back();
    return true;
  }

  json_document& document_;
  std::string_view text_;
  std::vector<value::stored_value*> open_containers_;  // The pointers stay valid as the deque grows.
  std::string error_message_;
};

result<json_document> json_document::parse(std::string_view text) {
  if (text.size() > std::numeric_limits<std::uint32_t>::max())
    return error{code::invalid_argument,
                 "the JSON has " + std::to_string(text.size()) + " bytes; it must be smaller than 4 GiB"};
  json_document document;
  builder handler(document, text);
  const bool needs_normalizing = std::ranges::any_of(text, is_tab_or_line_break);
  const auto normalized = needs_normalizing ? normalize_whitespace(text) : std::string();
  if (!nlohmann::json::sax_parse(needs_normalizing ? std::string_view(normalized) : text, &handler))
    return error{code::invalid_argument, handler.error_message()};
  return document;
}

double json_document::value::real() const {
  if (type() == kind::negative) return negative() == 0 ? -0.0 : static_cast<double>(negative());
  if (type() == kind::natural) return static_cast<double>(natural());
  return std::bit_cast<double>(entry().payload);
}

json_document::value json_document::value::next_sibling() const {
  return {document_, is_array() || is_object() ? entry().payload : index_ + 1};
}

}  // namespace troupe::reflection
