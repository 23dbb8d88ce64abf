// Tests for the JSON encoder. Its output must be identical to that of Cap'n Proto's encoder whenever the
// latter is valid JSON and no pointer field has a default.
#include <array>
#include <cstdint>
#include <limits>
#include <string>

#include <capnp/compat/json.h>
#include <capnp/message.h>
#include <doctest/doctest.h>
#include <kj/encoding.h>

#include <troupe/random.hpp>
#include <troupe/reflection/json.hpp>

#include "desk.capnp.h"
#include "vault.capnp.h"

using namespace troupe;

namespace {

class data_as_base64 final : public capnp::JsonCodec::Handler<capnp::Data> {
  void encode(const capnp::JsonCodec&, capnp::Data::Reader data,
              capnp::JsonValue::Builder output) const override {
    output.setString(kj::encodeBase64(data));
  }
  capnp::Orphan<capnp::Data> decode(const capnp::JsonCodec&, capnp::JsonValue::Reader,
                                    capnp::Orphanage) const override {
    return {};
  }
};

std::string encode_with_capnp(capnp::DynamicStruct::Reader value, bool pretty) {
  data_as_base64 data;
  capnp::JsonCodec codec;
  codec.setPrettyPrint(pretty);
  codec.addTypeHandler(data);
  return codec.encode(value, value.getSchema()).cStr();
}

std::string random_text(random_source& random) {
  constexpr std::array parts = {
      "a", "tea", "\"", "\\", "\n", "\t", "\x01", "ü", "😀", ", ", "a rather long one"};
  std::string text;
  for (auto remaining = random.below(6); remaining > 0; --remaining)
    text += parts[random.below(parts.size())];
  return text;
}

void fill_sheet(desk::zero_copy::Sheet::Builder sheet, random_source& random) {
  // `Paper` defines only the values 0 and 1. The value 2 simulates an enum value from a newer schema.
  sheet.setPaper(static_cast<desk::zero_copy::Paper>(random.below(3)));
  auto lines = sheet.initLines(static_cast<capnp::uint>(random.below(3)));
  for (capnp::uint i = 0; i < lines.size(); ++i)
    if (random.below(4) > 0) lines.set(i, random_text(random));
  if (random.below(2) == 0) sheet.setInk(.1f * static_cast<float>(random.below(30)));
}

void fill_box(desk::zero_copy::Box::Builder box, random_source& random) {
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
  const auto random_below_4 = [&] { return static_cast<capnp::uint>(random.below(4)); };
  box.setFlag(random_below_4() == 0);
  box.setTiny(static_cast<std::int8_t>(random.below(256)));
  box.setCount(random_below_4() == 0 ? UINT32_MAX : random_below_4());
  box.setBig(random_below_4() == 0 ? INT64_MIN : -7);
  box.setHuge(random_below_4() == 0 ? UINT64_MAX : 0);
  box.setRatio(ratios[random.below(ratios.size())]);
  if (random_below_4() > 0) box.setTitle(random_text(random));
  if (random_below_4() > 0) box.initBytes(20 * random_below_4());
  if (random_below_4() > 0)
    for (auto grid = box.initGrid(random_below_4()); const auto row : kj::indices(grid))
      grid.init(static_cast<capnp::uint>(row), 8 * random_below_4());
  if (random_below_4() > 0)
    for (auto sheet : box.initSheets(random_below_4())) fill_sheet(sheet, random);
  if (random_below_4() == 0) box.setWeight(3);
  if (random_below_4() == 0) box.initSize().setHeight(2);
  if (random_below_4() == 0) fill_box(box.initInner(), random);
}

}  // namespace

TEST_CASE(
    "random values are encoded exactly as Cap'n Proto encodes them in both pretty and single-line form") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    capnp::MallocMessageBuilder message;
    const auto box = message.initRoot<desk::zero_copy::Box>();
    fill_box(box, random);
    REQUIRE(reflection::to_json_text(box.asReader()).value() == encode_with_capnp(box.asReader(), true));
    const auto item = message.getRoot<capnp::AnyPointer>().asReader();
    REQUIRE(reflection::to_json_line(item, capnp::Schema::from<desk::zero_copy::Box>()).value() ==
            encode_with_capnp(box.asReader(), false));
  }
}

TEST_CASE("an active union member with a null pointer is encoded as null") {
  capnp::MallocMessageBuilder message;
  auto owner = message.initRoot<vault::zero_copy::Owner>();
  owner.setWord("");
  (void)owner.disownWord();
  CHECK(reflection::to_json_text(owner.asReader()).value() == R"({"pin": 7, "home": {}, "word": null})");
}

TEST_CASE("invalid UTF-8 is replaced and terminal control characters are escaped") {
  const auto encode_text = [](const std::string& text) {
    capnp::MallocMessageBuilder message;
    auto item = message.getRoot<capnp::AnyPointer>();
    item.setAs<capnp::Text>(capnp::Text::Reader(text.c_str(), text.size()));
    return reflection::to_json_line(item.asReader(), capnp::schema::Type::TEXT).value();
  };
  CHECK(encode_text("caf\xe9!") == "\"caf\uFFFD!\"");
  CHECK(encode_text("\x1b[2J\x7f\xc2\x9b") == R"("\u001b[2J\u007f\u009b")");
  CHECK(encode_text(std::string("a\0b", 3)) == R"("a\u0000b")");
}

TEST_CASE("encoding fails if the JSON expands beyond its limit but plain text and data always fit") {
  constexpr std::size_t limit = 100'000;
  capnp::MallocMessageBuilder message;
  auto box = message.initRoot<desk::zero_copy::Box>();
  bool fits = false;
  SUBCASE("escaped control characters exceed the limit") { box.setTitle(std::string(limit / 2, '\x01')); }
  SUBCASE("a long list of numbers exceeds the limit") { box.initGrid(1).init(0, limit / 2); }
  SUBCASE("a long list of structs exceeds the limit") { box.initSheets(limit / 10); }
  SUBCASE("plain text fits") {
    box.setTitle(std::string(limit * 2, 'x'));
    fits = true;
  }
  SUBCASE("data fits") {
    box.initBytes(limit * 2);
    fits = true;
  }
  const auto unlimited = reflection::to_json_text(box.asReader()).value();
  CHECK((reflection::to_json_text(box.asReader(), 10 * limit).value() == unlimited));
  const auto limited = reflection::to_json_text(box.asReader(), limit);
  REQUIRE(static_cast<bool>(limited) == fits);
  if (!fits) CHECK(limited.error().message.find("use a binary encoding") != std::string::npos);
}

TEST_CASE("large strings and data are encoded like small ones") {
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
