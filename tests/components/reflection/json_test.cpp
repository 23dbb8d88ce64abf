// Tests for converting JSON to method parameters and back.
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

#include "components/reflection/random_schema.hpp"
#include "components/reflection/schema_helpers.hpp"
#include "desk.capnp.h"

using namespace troupe;

namespace {

/// A `desk::zero_copy::Box` that is parsed from JSON as the parameter of `Clerk.pack`. The JSON must be
/// valid.
class parsed_box {
 public:
  explicit parsed_box(const std::string& box)
      : view_(described::load_interface<desk::zero_copy::Clerk>("test.Clerk")),
        params_(*view_.find("pack"), R"({"box": )" + box + "}") {
    CAPTURE(box);
    REQUIRE_MESSAGE(params_.outcome, (params_.outcome ? "" : params_.outcome.error().message));
  }
  desk::zero_copy::Box::Reader operator*() {
    return params_.message.getRoot<desk::zero_copy::Clerk::PackParams>().asReader().getBox();
  }
  std::string to_json() const {
    const auto text = reflection::to_json_text(params_.builder.asReader());
    REQUIRE(text);
    return *text;
  }

 private:
  reflection::interface_view view_;
  described::params params_;
};

/// Parses the JSON `box`, which must be invalid, and returns the error message. The message's prefix (the
/// method name) and last line (the parameter list) are removed.
std::string box_error(const std::string& box) {
  const auto view = described::load_interface<desk::zero_copy::Clerk>("test.Clerk");
  const described::params params(*view.find("pack"), R"({"box": )" + box + "}");
  CAPTURE(box);
  REQUIRE_FALSE(params.outcome);
  const auto& message = params.outcome.error().message;
  REQUIRE(message.find("test.Clerk.pack: ") == 0);
  return message.substr(17, message.rfind('\n') - 17);
}

std::string to_std_string(capnp::Text::Reader reader) { return {reader.begin(), reader.size()}; }

}  // namespace

TEST_CASE("parameters round-trip through JSON") {
  const auto view = described::desk_service();
  const auto* put = view.find("put");
  const std::string json =
      R"({"sheet":{"paper":"lined","lines":["a","b"],"at":{"row":7,"column":"-9007199254740993"},"ink":0.5},"owner":"18446744073709551615"})";
  described::params params(*put, json);
  REQUIRE(params.outcome);
  const auto typed = params.message.getRoot<desk::zero_copy::Desk::PutParams>().asReader();
  CHECK(typed.getOwner() == 18446744073709551615ULL);
  CHECK(typed.getSheet().getPaper() == desk::zero_copy::Paper::LINED);
  CHECK(typed.getSheet().getLines()[1] == "b");
  CHECK(typed.getSheet().getAt().getColumn() == -9007199254740993);
  CHECK(typed.getSheet().getInk() == 0.5);
  const auto text = reflection::to_json_text(params.builder.asReader());
  REQUIRE(text);
  described::params reparsed(*put, *text);
  REQUIRE(reparsed.outcome);
  CHECK(reparsed.message.getRoot<desk::zero_copy::Desk::PutParams>().getSheet().getAt().getRow() == 7);
}

TEST_CASE("mismatched JSON is rejected with the field's path and the expected parameters") {
  struct invalid_case {
    std::string text;
    std::string expected_error;
  };
  const std::vector<invalid_case> cases = {
      {"{", "invalid JSON"},
      {"[]", "the input must be a JSON object, but is an array"},
      {R"({"shet": {}})", "unknown field 'shet'"},
      {R"({"sheet": {"papre": 5}})",
       "unknown field 'sheet.papre'; did you mean 'paper'?\nsheet: (paper :Paper, "},
      {R"({"sheet": 5})", "sheet must be an object, but is a number"},
      {R"({"sheet": {"ink": "dry"}})", "sheet.ink must be a number (Float32), but is a string"},
      {R"({"sheet": {"paper": "blue"}})", R"(sheet.paper must be one of plain, lined, but is "blue")"},
      {R"({"sheet": {"lines": "a"}})", "sheet.lines must be an array (List(Text)), but is a string"},
      {R"({"sheet": {"lines": ["a", 1]}})", "sheet.lines[1] must be a string, but is a number"},
      {R"({"sheet": {"at": {"row": 65536}}})", "sheet.at.row is not an integer in the range of UInt16"},
      {R"({"sheet": {"at": {"rows": 1}}})", "unknown field 'sheet.at.rows'"},
      {R"({"owner": -1})", "owner is not an integer in the range of UInt64"},
      {R"({"owner": true})", "owner must be a number (UInt64), but is a boolean"},
  };
  const auto view = described::desk_service();
  for (const auto& test_case : cases) {
    CAPTURE(test_case.text);
    const described::params params(*view.find("put"), test_case.text);
    REQUIRE_FALSE(params.outcome);
    const auto& message = params.outcome.error().message;
    CAPTURE(message);
    CHECK(message.find(test_case.expected_error) != std::string::npos);
    CHECK(message.find("test.Desk.put: ") == 0);
    CHECK(message.find("parameters: (sheet :Sheet, owner :UInt64)") != std::string::npos);
  }
}

TEST_CASE("string escapes are decoded including surrogate pairs and NUL") {
  parsed_box box(R"({"title": "a\u00e9\u20ac\ud83d\ude00 \"\\\/\b\f\n\r\t \u0000z"})");
  using namespace std::string_literals;
  CHECK(to_std_string((*box).getTitle()) == "a\u00e9\u20ac\U0001f600 \"\\/\b\f\n\r\t \0z"s);
  const auto view = described::load_interface<desk::zero_copy::Clerk>("test.Clerk");
  const described::params reparsed(*view.find("pack"), box.to_json());
  REQUIRE(reparsed.outcome);
  CHECK(reparsed.builder.asReader().get("box").as<capnp::DynamicStruct>().get("title").as<capnp::Text>() ==
        (*box).getTitle());
}

TEST_CASE("64-bit integers are exact as JSON numbers and as strings") {
  for (const auto* const quote : {"", "\""}) {
    const auto quoted = [quote](const std::string& number) { return quote + number + quote; };
    parsed_box largest(R"({"big": )" + quoted("9223372036854775807") + R"(, "huge": )" +
                       quoted("18446744073709551615") + "}");
    CHECK((*largest).getBig() == INT64_MAX);
    CHECK((*largest).getHuge() == UINT64_MAX);
    parsed_box beyond_double(R"({"big": )" + quoted("-9007199254740993") + R"(, "huge": )" +
                             quoted("9007199254740993") + "}");
    CHECK((*beyond_double).getBig() == -9007199254740993);
    CHECK((*beyond_double).getHuge() == 9007199254740993);
    CHECK((*parsed_box(R"({"big": )" + quoted("-9223372036854775808") + "}")).getBig() == INT64_MIN);
    CHECK(box_error(R"({"big": )" + quoted("9223372036854775808") + "}") ==
          "box.big is not an integer in the range of Int64");
    CHECK(box_error(R"({"huge": )" + quoted("18446744073709551616") + "}") ==
          "box.huge is not an integer in the range of UInt64");
  }
  CHECK(parsed_box(R"({"big": -9007199254740993})").to_json().find("\"-9007199254740993\"") !=
        std::string::npos);
}

TEST_CASE("a Data field accepts base64 or an array of bytes") {
  const auto parse_bytes = [](const std::string& box) {
    parsed_box parsed(box);
    const auto data = (*parsed).getBytes();
    return std::string(data.asChars().begin(), data.size());
  };
  CHECK(parse_bytes(R"({"bytes": "aGVsbG8="})") == "hello");
  CHECK(parse_bytes(R"({"bytes": "aGVsbG8"})") == "hello");
  for (const std::string base64 : {"+/+/+w==", "-_-_-w==", "-_-_-w"})
    CHECK(parse_bytes(R"({"bytes": ")" + base64 + R"("})") == "\xfb\xff\xbf\xfb");
  CHECK(parse_bytes(R"({"bytes": [104, 105]})") == "hi");
  CHECK(parse_bytes(R"({"bytes": ""})").empty());
  CHECK(parse_bytes(R"({"bytes": []})").empty());
  CHECK((*parsed_box(R"({"bytes": [0, 127, 255]})")).getBytes()[2] == 255);
  CHECK(box_error(R"({"bytes": [1, 256]})") == "box.bytes[1] must be a byte (0 to 255)");
  CHECK(box_error(R"({"bytes": ["1"]})") == "box.bytes[0] must be a byte (0 to 255)");
  CHECK(box_error(R"({"bytes": "a*b"})") ==
        "box.bytes is not valid base64; it must be a base64 string or an array of bytes (0 to 255)");
}

TEST_CASE("a stream item is parsed like a parameter and a Data item can come from a file") {
  capnp::MallocMessageBuilder message;
  auto item = message.getRoot<capnp::AnyPointer>();
  const reflection::file_reader files = [](const std::string& path) {
    return result<std::string>("what is in " + path);
  };
  REQUIRE(reflection::fill_item(R"("@a")", capnp::schema::Type::DATA, item, files));
  CHECK(item.getAs<capnp::Data>().size() == 12);
  REQUIRE(reflection::fill_item(R"("tea")", capnp::schema::Type::TEXT, item));
  CHECK(item.asReader().getAs<capnp::Text>() == "tea");
  REQUIRE(
      reflection::fill_item(R"({"paper": "lined"})", capnp::Schema::from<desk::zero_copy::Sheet>(), item));
  CHECK(item.getAs<desk::zero_copy::Sheet>().getPaper() == desk::zero_copy::Paper::LINED);
  const auto mismatch = reflection::fill_item("5", capnp::schema::Type::TEXT, item);
  REQUIRE_FALSE(mismatch);
  CHECK(mismatch.error().message == "invalid stream item: item must be a string, but is a number");
}

TEST_CASE("a number beyond the range of Float32 is rejected instead of becoming infinity") {
  const auto view = described::desk_service();
  CHECK_FALSE(described::params(*view.find("put"), R"({"sheet": {"ink": 1e300}})").outcome);
  CHECK(described::params(*view.find("put"), R"({"sheet": {"ink": 1e38}})").outcome);
  CHECK_FALSE(described::params(*view.find("put"), R"({"sheet": {"ink": 3.4028236e38}})").outcome);
  parsed_box extremes(R"({"sheets": [{"ink": 3.4028235e38}, {"ink": -3.4028235e38}]})");
  CHECK((*extremes).getSheets()[0].getInk() == std::numeric_limits<float>::max());
  CHECK((*extremes).getSheets()[1].getInk() == std::numeric_limits<float>::lowest());
}

TEST_CASE("an integer field accepts only whole numbers within its range in any notation") {
  CHECK((*parsed_box(R"({"tiny": -128, "count": 4294967295})")).getTiny() == -128);
  CHECK((*parsed_box(R"({"count": 4294967295})")).getCount() == 4294967295);
  CHECK((*parsed_box(R"({"count": 1.5e3})")).getCount() == 1500);
  CHECK(box_error(R"({"tiny": 128})") == "box.tiny is not an integer in the range of Int8");
  CHECK(box_error(R"({"tiny": "-129"})") == "box.tiny is not an integer in the range of Int8");
  CHECK(box_error(R"({"count": 1.5})") == "box.count is not an integer in the range of UInt32");
  CHECK(box_error(R"({"count": 1e300})") == "box.count is not an integer in the range of UInt32");
  CHECK(box_error(R"({"count": "12 or so"})") == "box.count must be a number (UInt32), but is a string");
  CHECK(box_error(R"({"grid": [[null]]})") == "box.grid[0][0] must be a number (UInt16), but is null");
}

TEST_CASE("a float field accepts strings including NaN and Infinity") {
  CHECK((*parsed_box(R"({"ratio": -2.5e-3})")).getRatio() == -0.0025);
  CHECK((*parsed_box(R"({"ratio": 3})")).getRatio() == 3);
  CHECK((*parsed_box(R"({"ratio": "0.5"})")).getRatio() == 0.5);
  CHECK((*parsed_box(R"({"ratio": "-Infinity"})")).getRatio() < -1e308);
  parsed_box not_a_number(R"({"ratio": "NaN"})");
  CHECK((*not_a_number).getRatio() != (*not_a_number).getRatio());
  CHECK(not_a_number.to_json().find("NaN") != std::string::npos);
}

TEST_CASE("an enum field accepts names and numbers including numbers that the schema does not define") {
  parsed_box box(R"({"papers": ["lined", "plain", 1, 7]})");
  REQUIRE((*box).getPapers().size() == 4);
  CHECK((*box).getPapers()[0] == desk::zero_copy::Paper::LINED);
  CHECK((*box).getPapers()[1] == desk::zero_copy::Paper::PLAIN);
  CHECK((*box).getPapers()[2] == desk::zero_copy::Paper::LINED);
  CHECK(static_cast<int>((*box).getPapers()[3]) == 7);
  CHECK(box_error(R"({"papers": [65536]})") == "box.papers[0] is out of range for Paper");
}

TEST_CASE("at most one member of a union can be set") {
  CHECK((*parsed_box("{}")).isEmpty());
  CHECK((*parsed_box(R"({"empty": null})")).isEmpty());
  CHECK((*parsed_box(R"({"weight": 12})")).getWeight() == 12);
  parsed_box sized(R"({"size": {"width": 3, "height": 4}})");
  REQUIRE((*sized).isSize());
  CHECK((*sized).getSize().getHeight() == 4);
  CHECK(box_error(R"({"empty": 1})") == "box.empty must be null, but is a number");
  CHECK(box_error(R"({"weight": 12, "size": {}})") ==
        "box.size and box.weight are members of the same union; set only one of them");
}

TEST_CASE("lists can be empty or contain lists or structs") {
  parsed_box box(R"({"grid": [[1, 2], [], [65535]], "sheets": [{"lines": ["x"]}, {}], "papers": []})");
  const auto grid = (*box).getGrid();
  REQUIRE(grid.size() == 3);
  CHECK(grid[0][1] == 2);
  CHECK(grid[1].size() == 0);
  CHECK(grid[2][0] == 65535);
  REQUIRE((*box).getSheets().size() == 2);
  CHECK((*box).getSheets()[0].getLines()[0] == "x");
  CHECK((*box).getPapers().size() == 0);
  CHECK(box_error(R"({"grid": [[1], [2, -1]]})") ==
        "box.grid[1][1] is not an integer in the range of UInt16");
  CHECK(box_error(R"({"sheets": [{}, {"at": {"rows": 1}}]})") ==
        "unknown field 'box.sheets[1].at.rows'; did you mean 'row'?\n"
        "box.sheets[1].at: (row :UInt16, column :Int64)");
}

TEST_CASE("AnyPointer fields and JSON that is nested too deeply are rejected") {
  CHECK(box_error(R"({"any": {}})") == "box.any has type AnyPointer, which cannot be represented in JSON");
  std::string deep = "{}";
  for (int i = 0; i < 100; ++i) deep = R"({"inner": )" + deep + "}";
  CHECK(box_error(deep).find(" is nested deeper than 64 levels") != std::string::npos);
  std::string within_limit = "{}";
  for (int i = 0; i < 50; ++i) within_limit = R"({"inner": )" + within_limit + "}";
  CHECK((*parsed_box(within_limit)).hasInner());
}

TEST_CASE("deeply nested JSON is rejected before the parser reaches its end") {
  for (const std::string opening : {"[", R"({"":)"}) {
    std::string json;
    for (int i = 0; i < 256; ++i) json += opening;
    CHECK(box_error(json) == "the JSON is nested deeper than 256 levels");
    capnp::MallocMessageBuilder message;
    const auto item = reflection::fill_item(json + opening, capnp::schema::Type::TEXT,
                                            message.getRoot<capnp::AnyPointer>());
    REQUIRE_FALSE(item);
    CHECK(item.error().message == "invalid stream item: the JSON is nested deeper than 256 levels");
  }
}

TEST_CASE("a syntax error gives its line and column and quotes only a little of the input") {
  CHECK(box_error("{\n\t\"flag\": x}").starts_with("invalid JSON at line 2, column 10: syntax"));
  CHECK(box_error(std::string(10'000, '\n') + "x").size() < 500);
  CHECK(box_error("{\"title\": \"\\\"\n\"}").find("control character") != std::string::npos);
}

TEST_CASE("the last value wins if a key is duplicated") {
  CHECK((*parsed_box(R"({"weight": 1, "grid": [[1]], "weight": 2})")).getWeight() == 2);
}

TEST_CASE("large lists and large strings are converted") {
  std::string json = R"({"title": ")" + std::string(1u << 20, 'a') + R"(", "sheets": [{})";
  for (int i = 1; i <= 20'000; ++i) json += R"(,{"at":{"row":)" + std::to_string(i) + "}}";
  parsed_box box(json + "]}");
  CHECK((*box).getTitle().size() == 1u << 20);
  CHECK((*box).getSheets()[20'000].getAt().getRow() == 20'000);
}

TEST_CASE("parameters that omit an actor's numeric key are rejected, but an explicit 0 is valid") {
  const auto service = random_schema::compile_service(R"(@0xd5c8a1f7e3b96042;
    using Troupe = import "/troupe/annotations.capnp";
    using Json = import "/capnp/compat/json.capnp";
    enum Color { red @0; green @1; }
    struct Seat { id @0 :UInt64 $Troupe.affinityKey $Json.name("seat_id"); row @1 :UInt8; }
    interface Service $Troupe.virtualActor {
      number @0 (id :UInt64 $Troupe.affinityKey, holder :Text);
      flag @1 (id :Bool $Troupe.affinityKey);
      color @2 (id :Color $Troupe.affinityKey);
      nested @3 (seat :Seat);
      defaulted @4 (id :UInt64 = 0 $Troupe.affinityKey);
    })");
  struct example {
    std::string method, json;
  };
  using examples = std::vector<example>;
  for (const auto& bad : examples{{"number", R"({"holder": "ann"})"},
                                  {"number", R"({"id": null})"},
                                  {"flag", "{}"},
                                  {"color", "{}"},
                                  {"nested", "{}"},
                                  {"nested", R"({"seat": {"row": 1}})"},
                                  {"nested", R"({"seat": {"id": 1, "seat_id": null}})"}}) {
    const described::params params(*service.find(bad.method), bad.json);
    REQUIRE_MESSAGE(!params.outcome, bad.method, bad.json);
    CHECK(params.outcome.error().code == code::invalid_argument);
    CHECK(params.outcome.error().message.find("the actor key is missing") != std::string::npos);
  }
  for (const auto& good : examples{{"number", R"({"id": 0})"},
                                   {"flag", R"({"id": false})"},
                                   {"color", R"({"id": "red"})"},
                                   {"nested", R"({"seat": {"id": 0}})"},
                                   {"nested", R"({"seat": {"seat_id": "0"}})"},
                                   {"defaulted", "{}"}})
    CHECK_MESSAGE(described::params(*service.find(good.method), good.json).outcome, good.method, good.json);
}
