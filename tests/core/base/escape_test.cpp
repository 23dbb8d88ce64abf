// Tests that text from another node cannot inject terminal escape sequences or forge log lines.
#include "base/escape.hpp"

#include <string>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("terminal control characters are escaped") {
  CHECK(escape_control_characters("\x1b[2J\x1b]0;title\x07 gone\r") ==
        "\\x1b[2J\\x1b]0;title\\x07 gone\\x0d");
  CHECK(escape_control_characters(std::string_view("a\0b\x7f", 4)) == "a\\x00b\\x7f");
  CHECK(escape_control_characters("\xc2\x9b"
                                  "31m") == "\\xc2\\x9b31m");
}

TEST_CASE("newlines and tabs and non-ASCII letters are not escaped") {
  CHECK(escape_control_characters("Ren\u00e9\t\u4e2d\u6587\n\u00a0") == "Ren\u00e9\t\u4e2d\u6587\n\u00a0");
  CHECK(escape_control_characters("").empty());
  CHECK(escape_control_characters("\xc2") == "\xc2");  // truncated UTF-8 sequence
}

TEST_CASE("continuation lines are indented so that they cannot pass for log entries") {
  CHECK(escape_log_entry("refused:\n2026-01-01 info all is well") ==
        "refused:\n    2026-01-01 info all is well");
}

TEST_CASE("a summarized message is one bounded line of valid UTF-8") {
  CHECK(summarize_message("no such cart") == "no such cart");
  CHECK(summarize_message("one\ntwo\x1b") == "one\\ntwo\\x1b");
  CHECK(summarize_message(std::string(512, 'a')) == std::string(512, 'a'));
  CHECK(summarize_message(std::string(511, 'a') + "\xc3\xa9") == std::string(511, 'a') + "...");
}
