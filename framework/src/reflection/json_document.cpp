#include "reflection/json_document.hpp"

#include <algorithm>
#include <bit>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

namespace troupe::reflection {

namespace {

/// Replaces tabs and line breaks between tokens with spaces. On a syntax error, nlohmann's parser makes
/// several copies of all input since the last string or number, with eight bytes for each control character.
std::string with_plain_spaces(std::string_view text) {
  std::string plain(text);
  bool in_string = false;
  for (std::size_t i = 0; i < plain.size(); ++i) {
    auto& byte = plain[i];
    if (byte == '"')
      in_string = !in_string;
    else if (in_string && byte == '\\')
      ++i;
    else if (!in_string && (byte == '\n' || byte == '\r' || byte == '\t'))
      byte = ' ';
  }
  return plain;
}

/// `consumed` is the number of bytes that the parser has read, including the offending one.
std::string syntax_error_text(std::string_view text, std::size_t consumed, std::string_view message) {
  // "[json.exception.parse_error.101] parse error at line 1, column 2: syntax error while ..."
  message.remove_prefix(std::min(message.find("] ") + 2, message.size()));
  if (message.starts_with("parse error")) message.remove_prefix(message.find(": ") + 2);
  const auto before = text.substr(0, std::max<std::size_t>(consumed, 1) - 1);
  const auto line = 1 + std::count(before.begin(), before.end(), '\n');
  const auto column = consumed - (before.rfind('\n') + 1);
  constexpr std::size_t bytes_shown = 300;  // the message quotes a token of any length
  return "this is not JSON: parse error at line " + std::to_string(line) + ", column " +
         std::to_string(column) + ": " + std::string(message.substr(0, bytes_shown)) +
         (message.size() > bytes_shown ? "..." : "");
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
  static bool binary(const nlohmann::json::binary_t&) { return false; }  // not part of JSON text
  bool start_object(std::size_t) { return open(kind::object); }
  bool end_object() { return close(); }
  bool start_array(std::size_t) { return open(kind::array); }
  bool end_array() { return close(); }
  bool parse_error(std::size_t consumed, const std::string&, const nlohmann::json::exception& failure) {
    problem_ = syntax_error_text(text_, consumed, failure.what());
    return false;
  }

  const std::string& problem() const { return problem_; }

 private:
  bool add(kind type, std::uint64_t payload, std::uint32_t size = 0) {
    if (!open_.empty()) ++open_.back()->size;
    document_.entries_.push_back({type, size, payload});
    return true;
  }
  bool open(kind type) {
    if (open_.size() == json_depth_max) {
      problem_ = "this JSON is nested deeper than " + std::to_string(json_depth_max) + " levels";
      return false;
    }
    add(type, 0);
    open_.push_back(&document_.entries_.back());
    return true;
  }
  bool close() {
    open_.back()->payload = document_.entries_.size();
    open_.pop_back();
    return true;
  }

  json_document& document_;
  std::string_view text_;
  std::vector<value::stored*> open_;  // appending to a deque does not move its elements
  std::string problem_;
};

result<json_document> json_document::parse(std::string_view text) {
  if (text.size() > std::numeric_limits<std::uint32_t>::max())
    return error{code::invalid_argument,
                 "this JSON has " + std::to_string(text.size()) + " bytes; it must be smaller than 4 GiB"};
  json_document document;
  builder events(document, text);
  if (!nlohmann::json::sax_parse(with_plain_spaces(text), &events))
    return error{code::invalid_argument, events.problem()};
  return document;
}

double json_document::value::real() const {
  if (type() == kind::negative) return static_cast<double>(negative());
  if (type() == kind::natural) return static_cast<double>(natural());
  return std::bit_cast<double>(entry().payload);
}

json_document::value json_document::value::next_sibling() const {
  return {document_, is_array() || is_object() ? entry().payload : index_ + 1};
}

}  // namespace troupe::reflection
