#include "thresholds.hpp"

#include <charconv>
#include <optional>

namespace troupe::traffic {

namespace {

std::optional<double> parse_non_negative(std::string_view text) {
  double value = 0;
  const auto [end, parse_error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (parse_error == std::errc{} && end == text.data() + text.size() && value >= 0) return value;
  return std::nullopt;
}

}  // namespace

result<threshold> parse_threshold(const std::string& text) {
  const auto name = text.substr(0, text.find('='));
  auto value = text.substr(text.find('=') + 1);
  const auto expectation = ", expected " + text;
  for (const auto& percentile : load::quantiles) {
    const auto limit = parse_duration(value);
    if (name != percentile.name || !limit) continue;
    return threshold([=](const load::call_stats& stats, duration) {
      if (stats.latencies.count() == 0) return "no call succeeded" + expectation;
      const auto latency = stats.latencies.quantile(percentile.fraction);
      return latency > *limit ? name + " is " + format_duration(latency) + expectation : "";
    });
  }
  const bool is_percent = value.ends_with('%');
  if (is_percent) value.pop_back();
  const auto amount = parse_non_negative(value);
  if (name == "errors" && amount)
    return threshold([=](const load::call_stats& stats, duration) {
      if (stats.calls == 0) return "no calls were measured" + expectation;
      const double max_errors = is_percent ? *amount * static_cast<double>(stats.calls) / 100 : *amount;
      if (static_cast<double>(stats.errors) <= max_errors) return std::string();
      return std::to_string(stats.errors) + " of " + std::to_string(stats.calls) + " calls failed" +
             expectation;
    });
  if (name == "rate" && amount && !is_percent)
    return threshold([=](const load::call_stats& stats, duration elapsed) {
      const double rate = static_cast<double>(stats.calls - stats.errors) / to_seconds(elapsed);
      if (rate >= *amount) return std::string();
      return std::to_string(static_cast<std::uint64_t>(rate)) + " calls per second succeeded" + expectation;
    });
  return {code::invalid_argument, "'" + text +
                                      "' is not a valid threshold; use p99=2ms (or p50, p90, p99.9, max), "
                                      "errors=0, errors=0.1% or rate=5000"};
}

}  // namespace troupe::traffic
