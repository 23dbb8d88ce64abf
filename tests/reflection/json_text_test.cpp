// Values as JSON: the very text of Cap'n Proto's encoder, wherever that is JSON.
#include <array>
#include <cstdint>
#include <limits>
#include <string>

#include <capnp/compat/json.h>
#include <capnp/message.h>
#include <doctest/doctest.h>
#include <kj/encoding.h>

#include <troupe/base/random.hpp>
#include <troupe/reflection/json.hpp>

#include "desk.capnp.h"
#include "vault.capnp.h"

using namespace troupe;

namespace {

class data_as_base64 final : public capnp::JsonCodec::Handler<capnp::Data> {
  void encode(const capnp::JsonCodec&, capnp::Data::Reader from,
              capnp::JsonValue::Builder to) const override {
    to.setString(kj::encodeBase64(from));
  }
  capnp::Orphan<capnp::Data> decode(const capnp::JsonCodec&, capnp::JsonValue::Reader,
                                    capnp::Orphanage) const override {
    return {};
  }
};

std::string by_capnp(capnp::DynamicStruct::Reader value, bool pretty) {
  data_as_base64 data;
  capnp::JsonCodec codec;
  codec.setPrettyPrint(pretty);
  codec.addTypeHandler(data);
  return codec.encode(value, value.getSchema()).cStr();
}

std::string any_text(random_source& random) {
  constexpr std::array parts = {
      "a", "tea", "\"", "\\", "\n", "\t", "\x01", "ü", "😀", ", ", "a rather long one"};
  std::string text;
  for (auto left = random.below(6); left > 0; --left) text += parts[random.below(parts.size())];
  return text;
}

void fill_sheet(desk::Sheet::Builder sheet, random_source& random) {
  sheet.setPaper(static_cast<desk::Paper>(random.below(3)));  // one of a later release, too
  auto lines = sheet.initLines(static_cast<capnp::uint>(random.below(3)));
  for (capnp::uint i = 0; i < lines.size(); ++i)
    if (random.below(4) > 0) lines.set(i, any_text(random));
  if (random.below(2) == 0) sheet.setInk(.1f * static_cast<float>(random.below(30)));
}

void fill_box(desk::Box::Builder box, random_source& random) {
  using limits = std::numeric_limits<double>;
  constexpr std::array ratios = {0.,
                                 -0.,
                                 .1,
                                 1e5,
                                 1e21,
                                 -1e-7,
                                 limits::max(),
                                 limits::denorm_min(),
                                 limits::infinity(),
                                 -limits::infinity(),
                                 limits::quiet_NaN()};
  const auto some = [&] { return static_cast<capnp::uint>(random.below(4)); };
  box.setFlag(some() == 0);
  box.setTiny(static_cast<std::int8_t>(random.below(256)));
  box.setCount(some() == 0 ? UINT32_MAX : some());
  box.setBig(some() == 0 ? INT64_MIN : -7);
  box.setHuge(some() == 0 ? UINT64_MAX : 0);
  box.setRatio(ratios[random.below(ratios.size())]);
  if (some() > 0) box.setTitle(any_text(random));
  if (some() > 0) box.initBytes(20 * some());
  if (some() > 0)
    for (auto grid = box.initGrid(some()); const auto row : kj::indices(grid))
      grid.init(static_cast<capnp::uint>(row), 8 * some());
  if (some() > 0)
    for (auto sheet : box.initSheets(some())) fill_sheet(sheet, random);
  if (some() == 0) box.setWeight(3);
  if (some() == 0) box.initSize().setHeight(2);
  if (some() == 0) fill_box(box.initInner(), random);
}

}  // namespace

TEST_CASE("2,000 random values are written as Cap'n Proto writes them, for people and in a line") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    capnp::MallocMessageBuilder message;
    const auto box = message.initRoot<desk::Box>();
    fill_box(box, random);
    REQUIRE(reflection::to_json_text(box.asReader()).value() == by_capnp(box.asReader(), true));
    const auto item = message.getRoot<capnp::AnyPointer>().asReader();
    REQUIRE(reflection::to_json_line(item, capnp::Schema::from<desk::Box>()).value() ==
            by_capnp(box.asReader(), false));
  }
}

TEST_CASE("a member of a union that is set to no pointer is written as null") {
  capnp::MallocMessageBuilder message;
  auto owner = message.initRoot<vault::Owner>();
  owner.setWord("");
  (void)owner.disownWord();
  CHECK(reflection::to_json_text(owner.asReader()).value() == R"({"pin": 7, "home": {}, "word": null})");
}

TEST_CASE("a text that is no UTF-8, or steers a terminal, gives JSON that does neither") {
  const auto line_of = [](const std::string& text) {
    capnp::MallocMessageBuilder message;
    auto item = message.getRoot<capnp::AnyPointer>();
    item.setAs<capnp::Text>(capnp::Text::Reader(text.c_str(), text.size()));
    return reflection::to_json_line(item.asReader(), capnp::schema::Type::TEXT).value();
  };
  CHECK(line_of("caf\xe9!") == "\"caf\uFFFD!\"");
  CHECK(line_of("\x1b[2J\x7f\xc2\x9b") == R"("\u001b[2J\u007f\u009b")");
  CHECK(line_of(std::string("a\0b", 3)) == R"("a\u0000b")");
}

TEST_CASE("JSON that expands beyond its limit fails, and plain text and data always fit") {
  constexpr std::size_t limit = 100'000;
  capnp::MallocMessageBuilder message;
  auto box = message.initRoot<desk::Box>();
  bool fits = false;
  SUBCASE("control characters") { box.setTitle(std::string(limit / 2, '\x01')); }
  SUBCASE("a long list of numbers") { box.initGrid(1).init(0, limit / 2); }
  SUBCASE("a long list of structs") { box.initSheets(limit / 10); }
  SUBCASE("plain text") {
    box.setTitle(std::string(limit * 2, 'x'));
    fits = true;
  }
  SUBCASE("data") {
    box.initBytes(limit * 2);
    fits = true;
  }
  const auto unlimited = reflection::to_json_text(box.asReader()).value();
  CHECK((reflection::to_json_text(box.asReader(), 10 * limit).value() == unlimited));
  const auto limited = reflection::to_json_text(box.asReader(), limit);
  REQUIRE(static_cast<bool>(limited) == fits);
  if (!fits) CHECK(limited.error().message.find("use the binary encoding") != std::string::npos);
}

TEST_CASE("long texts and data are encoded like short ones") {
  for (std::string text : {"", "a", "aa", "aaa"}) {
    for (int i = 0; i < 30'000; ++i) text += "😀";
    capnp::MallocMessageBuilder message;
    auto root = message.getRoot<capnp::AnyPointer>();
    root.setAs<capnp::Text>(text);
    CHECK((reflection::to_json_line(root.asReader(), capnp::schema::Type::TEXT).value() == '"' + text + '"'));
    const std::string base64 = kj::encodeBase64(root.asReader().getAs<capnp::Data>()).cStr();
    CHECK(
        (reflection::to_json_line(root.asReader(), capnp::schema::Type::DATA).value() == '"' + base64 + '"'));
  }
}
