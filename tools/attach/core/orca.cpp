#include "orca.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "base/key_value_list.hpp"
#include "base/rpc/load_metrics.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::attach {

namespace {

struct orca_report {
  double cpu = 0, memory = 0, application = 0;
  load_metrics named{};
};

load_metrics metrics_of(orca_report report) {
  if (report.cpu == 0 && report.memory == 0 && report.application == 0 && report.named.empty()) return {};
  load_metrics metrics = {{rpc::utilization_metric, report.application > 0 ? report.application : report.cpu},
                          {"cpu_utilization", report.cpu},
                          {"mem_utilization", report.memory}};
  for (auto& [name, value] : report.named) {
    for (auto& letter : name) {
      const auto byte = static_cast<unsigned char>(letter);
      letter = std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '_';
    }
    if (rpc::check_load_metric_name(name) &&
        std::ranges::count(metrics, name, &load_metrics::value_type::first) == 0)
      metrics.emplace_back(name, value);
    if (metrics.size() == rpc::max_load_metrics) break;
  }
  return metrics;
}

}  // namespace

load_metrics parse_orca_report(std::string_view message) {
  constexpr int cpu = 1, memory = 2, utilization = 5, named_metrics = 8, application = 9;
  const protobuf::wire_fields fields(message);
  orca_report report{fields.real(cpu), fields.real(memory), fields.real(application)};
  for (const int map : {named_metrics, utilization})
    for (const auto& serialized : fields.strings(map)) {
      const protobuf::wire_fields entry(serialized);
      report.named.emplace_back(entry.string(1), entry.real(2));
    }
  return metrics_of(std::move(report));
}

load_metrics parse_orca_header(std::string_view value) {
  if (value.starts_with("BIN "))
    return parse_orca_report(gateway::decode_base64(std::string(value.substr(4))).value_or(""));
  const auto entries = parse_key_value_list(value.starts_with("TEXT ") ? value.substr(5) : "");
  if (!entries) return {};
  orca_report report;
  for (const auto& [name, text] : *entries) {
    double number = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) return {};
    if (name == "cpu_utilization") report.cpu = number;
    if (name == "mem_utilization") report.memory = number;
    if (name == "application_utilization") report.application = number;
    if (name.starts_with("named_metrics.") || name.starts_with("utilization."))
      report.named.emplace_back(name.substr(name.find('.') + 1), number);
  }
  return metrics_of(std::move(report));
}

}  // namespace troupe::attach
