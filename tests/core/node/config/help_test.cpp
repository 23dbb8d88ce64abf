// Tests that the options reference page and the help text match the option registry.
#include "node/config/help.hpp"

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include <doctest/doctest.h>

#include "node/config/registry.hpp"

using namespace troupe;

TEST_CASE("the checked-in options reference matches the option registry") {
  const auto* source_dir = std::getenv("TROUPE_SOURCE_DIR");
  REQUIRE_MESSAGE(source_dir != nullptr, "run this test through ctest, or set TROUPE_SOURCE_DIR");
  std::ifstream file(std::string(source_dir) + "/framework/docs/reference/options.md");
  const std::string checked_in{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  const bool is_current = checked_in == options_page();
  CHECK_MESSAGE(
      is_current,
      "the page is out of date; run build/quick/bin/troupe options >framework/docs/reference/options.md");
}

TEST_CASE("the reference page and the help text list every option") {
  const auto page = options_page();
  const auto help = help_text("program", nullptr, {}, help_scope::all);
  for (const auto& registered : option_registry()) {
    CAPTURE(registered.name);
    CHECK_FALSE(registered.spec->description.empty());
    CHECK(registered.spec->description.ends_with('.'));
    CHECK(page.find("| `" + std::string(registered.spec->name) + "` | ") != std::string::npos);
    CHECK(page.find(registered.spec->description) != std::string::npos);
    CHECK(help.find(format_option_name(registered.name, spelling::command_line) + " ") != std::string::npos);
  }
}
