// Tests the parsing of ORCA load reports, and their extraction from an HTTP/2 connection.
#include "attach/core/orca.hpp"

#include <doctest/doctest.h>

#include "attach/core/header_scanner.hpp"

namespace troupe::attach::test::orca {

using namespace std::string_literals;

// cpu_utilization: 0.5, named_metrics {key: "GPU.mem", value: 0.25}
const auto report = "\x09\0\0\0\0\0\0\xe0\x3f\x42\x12\x0a\x07GPU.mem\x11\0\0\0\0\0\0\xd0\x3f"s;
const load_metrics expected = {
    {"utilization", .5}, {"cpu_utilization", .5}, {"mem_utilization", 0}, {"gpu_mem", .25}};

TEST_CASE("the binary and the text form of a report give the same metrics") {
  CHECK(parse_orca_report(report) == expected);
  CHECK(parse_orca_header("TEXT cpu_utilization=0.5, eps=3, named_metrics.GPU.mem=0.25") == expected);
  CHECK(parse_orca_header("BIN CQAAAAAAAOA/").front() == expected.front());
}

TEST_CASE("the application's utilization takes precedence over that of the CPU") {
  CHECK(parse_orca_header("TEXT cpu_utilization=0.5,application_utilization=0.75").front().second == .75);
}

TEST_CASE("a malformed report has no metrics, and one with many has only as many as a service may report") {
  for (const auto* const value :
       {"", "TEXT ", "TEXT cpu_utilization", "TEXT cpu_utilization=x", "BIN !", "JSON {}"})
    CHECK(parse_orca_header(value).empty());
  CHECK(parse_orca_report(report.substr(0, 12)).empty());
  std::string many = "TEXT named_metrics.load=1,named_metrics.utilization=1";
  for (int i = 0; i < 20; ++i) many += ",utilization.m" + std::to_string(i) + "=1";
  const auto metrics = parse_orca_header(many);
  CHECK(metrics.size() == 8);
  CHECK(metrics.at(3).first == "m0");
}

std::string frame(char type, char flags, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, 1} + payload;
}

TEST_CASE("the scanner finds a header however the frames and the bytes are split") {
  constexpr char data = 0, headers = 1, settings = 4, continuation = 9, end_headers = 4, padded = 8;
  const auto literal = "\x40\x01k\x02v1"s, indexed = "\xbe"s, status = "\x88"s;
  const auto bytes = frame(settings, 0, "") + frame(headers, end_headers, status) + frame(data, 0, literal) +
                     frame(headers, padded, "\x02" + literal.substr(0, 3) + "xx") +
                     frame(continuation, end_headers, literal.substr(3)) +
                     frame(headers, end_headers, status + indexed);
  for (std::size_t size = 1; size <= bytes.size(); ++size) {
    header_scanner scanner("k");
    std::string found;
    for (std::size_t i = 0; i < bytes.size(); i += size)
      for (const auto& value : scanner.scan(bytes.substr(i, size))) found += value;
    CHECK(found == "v1v1");
  }
  CHECK(header_scanner("k").scan(frame(headers, end_headers, indexed) + bytes).empty());
}

}  // namespace troupe::attach::test::orca
