// Tests the parsing of ORCA load reports.
#include "attach/core/orca.hpp"

#include <doctest/doctest.h>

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

}  // namespace troupe::attach::test::orca
