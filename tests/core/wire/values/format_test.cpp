// Formats value types with fmt, `operator<<` and doctest.
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "core/wire/values/messages.hpp"
#include "depot.troupe.hpp"
#include "sample.troupe.hpp"
#include "support/contains.hpp"

TEST_CASE("fmt, streams and doctest format a value alike") {
  const depot::Item item{.name = "pen", .count = 2, .which = depot::Item::shelf{7}};
  const std::string expected = R"(Item{name: "pen", count: 2, size: small, shelf{7}})";
  CHECK(fmt::format("{}", item) == expected);
  CHECK((std::ostringstream() << item).str() == expected);
  CHECK(doctest::toString(item).c_str() == expected);
  CHECK(fmt::format("{:>10}", common::Color::dark_blue) == " dark_blue");
}

TEST_CASE("every kind of field has a format") {
  const sample::Lists lists{
      .voids = {{}}, .flags = {true}, .bytes = {65}, .blobs = {troupe::to_bytes("A")}, .rows = {{0.1}, {}}};
  CHECK(fmt::format("{}", lists) ==
        R"(Lists{voids: [void], flags: [true], bytes: [65], colors: [], texts: [], blobs: [0x"41"], )"
        R"(rows: [[0.1], []], points: []})");
  CHECK(fmt::format("{}", sample::Forms{.limit = 3, .by_number = {{1, {"a"}}}}) ==
        R"(Forms{note: null, limit: 3, color: null, tags: null, point: null, by_name: {}, )"
        R"(by_number: {1: ["a"]}, tables: []})");
  CHECK(fmt::format("{}", sample::Shape{.which = sample::Shape::label{.text = "x"}}) ==
        R"(Shape{style: {width: 1, fill: {none{}}}, label{text: "x", anchor: {center{}}}})");
}

TEST_CASE("text cannot forge a log line, and long data is abbreviated") {
  CHECK(contains(fmt::format("{}", depot::Item{.name = "a\n\"\x1b"}), R"("a\n\"\x1b")"));
  const sample::Defaults large{.data = troupe::byte_vector(1000)};
  CHECK(contains(fmt::format("{}", large), "00...\" (1000 bytes)"));
}

TEST_CASE("data from a newer schema is mentioned but not shown") {
  using depot::NewerItem;
  const NewerItem newer{.size = NewerItem::Size::large, .which = NewerItem::courier{"ups"}};
  CHECK(fmt::format("{}", convert<depot::Item>(newer)) ==
        R"(Item{name: "", count: 0, size: 1, <unknown member 2>, <unknown fields>})");
}

TEST_CASE("a secret is not shown, even if only a part of the value is formatted") {
  const sample::Login login{.user = "ann",
                            .password = "hunter2",
                            .card = {.number = 4111},
                            .recovery = {.answer = "rex"},
                            .which = sample::Login::token{"t0k3n"}};
  CHECK(fmt::format("{}", login) ==
        R"(Login{user: "ann", password: <secret>, card: Card{number: <secret>}, recovery: <secret>, )"
        R"(token{<secret>}})");
  CHECK(fmt::format("{}", login.recovery) == "{answer: <secret>}");
}
