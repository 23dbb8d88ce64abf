// Tests that the JSON writer produces valid, printable JSON from arbitrary bytes.
#include "base/json_writer.hpp"

#include <string>
#include <string_view>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a JSON string escapes quotes and backslashes and all control characters") {
  CHECK(json_string("") == R"("")");
  CHECK(json_string("a\"b\\c\b\f\n\r\t") == R"("a\"b\\c\b\f\n\r\t")");
  CHECK(json_string(std::string_view("\0\x1b\x7f\xc2\x9b", 5)) == "\"\\u0000\\u001b\\u007f\\u009b\"");
}

TEST_CASE("a JSON string preserves valid UTF-8") {
  const std::string text = "\u00a0\u00e9\u0800\ud7ff\U00010000\U0010ffff";
  CHECK(json_string(text) == '"' + text + '"');
}

TEST_CASE("a JSON string replaces invalid UTF-8 with U+FFFD") {
  CHECK(json_string("a\xff") == "\"a\ufffd\"");
  CHECK(json_string("\xe4\xb8") == "\"\ufffd\"");                            // truncated
  CHECK(json_string("\xe4\xb8\"") == "\"\ufffd\\\"\"");                      // truncated before a quote
  CHECK(json_string("\xc0\xa2") == "\"\ufffd\ufffd\"");                      // overlong
  CHECK(json_string("\xed\xa0\x80") == "\"\ufffd\ufffd\ufffd\"");            // surrogate
  CHECK(json_string("\xf4\x90\x80\x80") == "\"\ufffd\ufffd\ufffd\ufffd\"");  // above U+10FFFF
}

TEST_CASE("JSON objects and arrays preserve insertion order") {
  CHECK(json_object().text() == "{}");
  CHECK(json_array({}) == "[]");
  const auto text = json_object().add("z\n", "1").add_json("a", json_array({"1", "true"})).text();
  CHECK(text == R"({"z\n":"1","a":[1,true]})");
}
