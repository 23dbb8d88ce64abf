// Tests for the registry of custom metrics.
#include <cstdint>
#include <limits>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <troupe/metrics.hpp>

using namespace troupe;

TEST_CASE("a counter ignores amounts that are negative or not finite") {
  const metrics::registry registry;
  const auto orders = registry.counter("orders_total", "Orders");
  CHECK(registry.value("orders_total") == 0);
  for (const double amount : {2.5, -1., std::numeric_limits<double>::quiet_NaN(), 1.})
    orders.increment(amount);
  CHECK(registry.value("orders_total") == 3.5);
  CHECK(!registry.value("other_total"));
}

TEST_CASE("a histogram counts a value in the first bucket whose bound is not below it") {
  const metrics::registry registry;
  const auto sizes = registry.histogram("sizes", "Sizes", {1, 10});
  for (const double value : {-1., 1., 10., 11., std::numeric_limits<double>::infinity()})
    sizes.observe(value);
  sizes.observe(500ms);
  const auto series = registry.snapshot().at(0).series.at(0);
  CHECK(series.bucket_counts == std::vector<std::uint64_t>{3, 1, 1});
  CHECK(series.value == 21.5);
}

TEST_CASE("threads that register the same metric share it and lose no updates") {
  const metrics::registry registry;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i)
    threads.emplace_back([registry] {
      for (int k = 0; k < 1000; ++k)
        registry.counter_family("hits_total", "Hits", {"page"}).with("a").increment();
    });
  for (auto& thread : threads) thread.join();
  CHECK(registry.value("hits_total", {"a"}) == 4000);
}

TEST_CASE("a metric handle outlives its registry") {
  const auto sizes = metrics::registry().gauge_family("sizes", "Sizes", {"cache"});
  CHECK_NOTHROW(sizes.with("a").set(1));
}

TEST_CASE("an invalid or conflicting metric is rejected with the reason") {
  const metrics::registry registry;
  const auto latency = registry.histogram_family("latency", "Latency", {"route"}, {1, 2});
  registry.gauge("queue_count", "Queues");
  const auto check_rejected = [](const char* reason, const auto& action) {
    CHECK_THROWS_WITH_AS(action(), doctest::Contains(reason), std::invalid_argument);
  };
  check_rejected("another type", [&] { registry.counter("latency", ""); });
  check_rejected("other labels", [&] { registry.histogram("latency", "", {1, 2}); });
  check_rejected("other buckets", [&] { registry.histogram_family("latency", "", {"route"}); });
  check_rejected("conflicts with the metric 'latency'", [&] { registry.counter("latency_sum", ""); });
  check_rejected("conflicts with the metric 'queue_count'", [&] { registry.histogram("queue", ""); });
  check_rejected("'troupe_' is reserved", [&] { registry.counter("troupe_calls_total", ""); });
  for (const char* name : {"", "1st", "shop.orders"}) {
    check_rejected("must consist of", [&] { registry.counter(name, ""); });
    check_rejected("must consist of", [&] { registry.counter_family("a", "", {name}); });
  }
  check_rejected("reserved", [&] { registry.counter_family("a", "", {"__name__"}); });
  check_rejected("reserved", [&] { registry.histogram_family("a", "", {"le"}); });
  check_rejected("listed twice", [&] { registry.counter_family("a", "", {"b", "b"}); });
  check_rejected("one line", [&] { registry.counter("a", "two\nlines"); });
  check_rejected("increasing", [&] { registry.histogram("a", "", {2, 2}); });
  check_rejected("one value for each label", [&] { latency.with("a", "b"); });
  CHECK(registry.snapshot().size() == 2);
}

TEST_CASE("the number of metrics is limited") {
  const metrics::registry registry;
  for (std::size_t i = 0; i < metrics::max_metrics; ++i) registry.gauge("m" + std::to_string(i), "");
  CHECK_THROWS_WITH(registry.gauge("more", ""), doctest::Contains("use labels"));
  CHECK_NOTHROW(registry.gauge("m1", ""));
}

TEST_CASE("label values beyond the limit share one series, and one warning is logged") {
  std::ostringstream output;
  const auto log =
      std::make_shared<spdlog::logger>("", std::make_shared<spdlog::sinks::ostream_sink_st>(output));
  const metrics::registry registry(log);
  const auto logins = registry.counter_family("logins_total", "Logins", {"user"});
  logins.with("\xff").increment();
  for (std::size_t i = 1; i < metrics::max_series; ++i) logins.with(std::to_string(i)).increment();
  CHECK(output.str().empty());
  for (const char* user : {"ann", "bob", "1", "\xff"}) logins.with(user).increment();
  CHECK(registry.value("logins_total", {"__overflow__"}) == 2);
  CHECK(registry.value("logins_total", {"1"}) == 2);
  CHECK(registry.value("logins_total", {"\xef\xbf\xbd"}) == 2);
  CHECK(output.str().find("logins_total") != std::string::npos);
  CHECK(output.str().find('\n') == output.str().size() - 1);
}

TEST_CASE("a long label value is truncated between two characters") {
  const metrics::registry registry;
  const std::string prefix(metrics::max_label_value_bytes - 1, 'x');
  registry.gauge_family("sizes", "", {"name"}).with(prefix + "\xc3\xa9").set(7);
  CHECK(registry.value("sizes", {prefix}) == 7);
}
