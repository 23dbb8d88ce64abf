#include "base/rpc/load_metrics.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>

namespace troupe::rpc {

result<void> check_load_metric_name(std::string_view name) {
  constexpr std::array<std::string_view, 8> built_in{"ejected", "cost",     "slow",      "load",
                                                     "zone",    "affinity", "suspected", "metrics"};
  const auto invalid = [name](const char* reason) {
    return error{code::invalid_argument, "invalid load metric name '" + std::string(name) + "'; " + reason};
  };
  if (name.empty() || name.size() > max_load_metric_name_bytes ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string_view::npos)
    return invalid("use 1 to 32 characters from a-z 0-9 _");
  if (std::ranges::find(built_in, name) != built_in.end())
    return invalid("a built-in term of the score has this name, so choose another");
  return {};
}

void append_load_metric(std::string& encoded, const named_value& metric) {
  encoded.push_back(static_cast<char>(metric.name.size()));
  encoded.append(metric.name);
  encoded.append(reinterpret_cast<const char*>(&metric.value), sizeof metric.value);
}

std::optional<named_value> load_metric_reader::next() {
  while (!rest_.empty() && count_++ < max_load_metrics) {
    const std::size_t name_bytes = static_cast<unsigned char>(rest_.front());
    const std::size_t entry_bytes = 1 + name_bytes + sizeof(float);
    if (rest_.size() < entry_bytes) break;
    named_value metric{rest_.substr(1, name_bytes)};
    std::memcpy(&metric.value, rest_.data() + 1 + name_bytes, sizeof metric.value);
    rest_.remove_prefix(entry_bytes);
    if (std::isfinite(metric.value)) return metric;
  }
  return std::nullopt;
}

std::optional<float> load_metric_reader::find(std::string_view name) {
  while (const auto metric = next())
    if (metric->name == name) return metric->value;
  return std::nullopt;
}

}  // namespace troupe::rpc
