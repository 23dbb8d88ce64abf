#include "thresholds.hpp"

#include <charconv>
#include <optional>

namespace troupe::traffic {

namespace {

std::optional<double> amount_in(std::string_view text) {
  double value = 0;
  const auto [end, wrong] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (wrong == std::errc{} && end == text.data() + text.size() && value >= 0) return value;
  return std::nullopt;
}

}  // namespace

result<threshold> parse_threshold(const std::string& text) {
  const auto name = text.substr(0, text.find('='));
  auto value = text.substr(text.find('=') + 1);
  const auto wanted = ", expected " + text;
  for (const auto& each : quantiles) {
    const auto limit = parse_duration(value);
    if (name != each.name || !limit) continue;
    return threshold([=](const call_stats& of, duration) {
      if (of.times.count() == 0) return "no call has succeeded" + wanted;
      const auto took = of.times.quantile(each.share);
      return took > *limit ? name + " is " + format_duration(took) + wanted : "";
    });
  }
  const bool is_percent = value.ends_with('%');
  if (is_percent) value.pop_back();
  const auto amount = amount_in(value);
  if (name == "errors" && amount)
    return threshold([=](const call_stats& of, duration) {
      if (of.calls == 0) return "no call was counted" + wanted;
      const double most = is_percent ? *amount * static_cast<double>(of.calls) / 100 : *amount;
      if (static_cast<double>(of.errors) <= most) return std::string();
      return std::to_string(of.errors) + " of " + std::to_string(of.calls) + " calls have failed" + wanted;
    });
  if (name == "rate" && amount && !is_percent)
    return threshold([=](const call_stats& of, duration lasted) {
      const double rate = static_cast<double>(of.calls - of.errors) / to_seconds(lasted);
      if (rate >= *amount) return std::string();
      return std::to_string(static_cast<std::uint64_t>(rate)) + " calls a second have succeeded" + wanted;
    });
  return {code::invalid_argument,
          "'" + text +
              "' cannot be expected: say p99=2ms (or p50, p90, p99.9, max), errors=0, "
              "errors=0.1% or rate=5000"};
}

}  // namespace troupe::traffic
