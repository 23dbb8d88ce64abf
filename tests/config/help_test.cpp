// What people read about options: the page in framework/docs says what the lists say.
#include "config/help.hpp"

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include <doctest/doctest.h>

#include "config/registry.hpp"

using namespace troupe;

TEST_CASE("framework/docs/options.md is what the lists of options say") {
  const auto* source = std::getenv("TROUPE_SOURCE_DIR");
  REQUIRE_MESSAGE(source != nullptr, "run it by ctest, or set TROUPE_SOURCE_DIR");
  std::ifstream file(std::string(source) + "/framework/docs/options.md");
  const std::string there{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  const bool same = there == options_page();
  CHECK_MESSAGE(same, "the lists have changed: build/release/bin/troupe options >framework/docs/options.md");
}

TEST_CASE("the page and the help have every option, with its sentence") {
  const auto page = options_page();
  const auto help = help_text("program", nullptr, {}, help_on::all);
  for (const auto& each : option_registry()) {
    CAPTURE(each.name);
    CHECK_FALSE(each.what->description.empty());
    CHECK(each.what->description.ends_with('.'));
    CHECK(page.find("| `" + std::string(each.what->name) + "` | ") != std::string::npos);
    CHECK(page.find(each.what->description) != std::string::npos);
    CHECK(help.find(spelled(each.name, spelling::on_line) + " ") != std::string::npos);
  }
}
