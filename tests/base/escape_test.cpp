// What another node wrote does nothing to a terminal, and forges no line of a log.
#include "base/escape.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("what a terminal would act on is shown") {
  CHECK(printable("\x1b[2J\x1b]0;title\x07 gone\r") == "\\x1b[2J\\x1b]0;title\\x07 gone\\x0d");
  CHECK(printable(std::string_view("a\0b\x7f", 4)) == "a\\x00b\\x7f");
  CHECK(printable("\xc2\x9b"
                  "31m") == "\\xc2\\x9b31m");
}

TEST_CASE("lines, tabs and letters of any language stay") {
  CHECK(printable("Ren\u00e9\t\u4e2d\u6587\n\u00a0") == "Ren\u00e9\t\u4e2d\u6587\n\u00a0");
  CHECK(printable("").empty());
  CHECK(printable("\xc2") == "\xc2");  // cut within a letter
}

TEST_CASE("what follows a newline does not begin a line of a log") {
  CHECK(printable_entry("refused:\n2026-01-01 info all is well") ==
        "refused:\n    2026-01-01 info all is well");
}
