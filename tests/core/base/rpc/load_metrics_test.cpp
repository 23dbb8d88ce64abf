// Tests the encoding of load metrics, and the bounds of costs.
#include "base/rpc/load_metrics.hpp"

#include <cmath>
#include <limits>
#include <string>

#include <doctest/doctest.h>

#include "base/rpc/call_cost.hpp"

namespace troupe::rpc {

TEST_CASE("a reader finds the finite values of at most eight metrics, wherever the report is cut off") {
  std::string encoded;
  append_load_metric(encoded, {"nan", std::nanf("")});
  for (int i = 1; i < 10; ++i) append_load_metric(encoded, {"m" + std::to_string(i), static_cast<float>(i)});
  CHECK_FALSE(load_metric_reader(encoded).find("nan"));
  CHECK(load_metric_reader(encoded).find("m7") == 7);
  CHECK_FALSE(load_metric_reader(encoded).find("m8"));
  for (std::size_t size = 0; size < encoded.size(); ++size)
    CHECK(load_metric_reader(encoded.substr(0, size)).find("m2").value_or(2) == 2);
}

TEST_CASE("a metric's name is short, plain and not that of a built-in term") {
  CHECK(check_load_metric_name("gpu_memory"));
  for (const auto* name : {"", "GPU", "a.b", "load", "a_name_with_more_than_32_characters"})
    CHECK_FALSE(check_load_metric_name(name));
}

TEST_CASE("a cost is bounded, and a meaningless one counts as a typical request") {
  CHECK(cost_of(50, 200) == .25);
  CHECK(cost_of(1, 1e9) == 1. / 64);
  CHECK(cost_of(std::numeric_limits<double>::infinity()) == 64);
  for (const double meaningless : {0., -1., std::nan("")}) {
    CHECK(cost_of(meaningless, 200) == 1);
    CHECK(cost_of(200, meaningless) == 1);
  }
}

}  // namespace troupe::rpc
