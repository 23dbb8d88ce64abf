#include "http/port/port_metrics.hpp"

namespace troupe::http {

method_label request_counters::find_label(std::string_view path) const {
  const auto found = labels_.find(path);
  return found == labels_.end() ? method_label::unknown : found->second;
}

method_label request_counters::add_label(std::string_view path, std::string_view service,
                                         std::string_view method) {
  if (const auto known = find_label(path); known != method_label::unknown) return known;
  const std::lock_guard lock(mutex_);
  methods_.push_back({std::string(service), std::string(method), {}});
  return labels_[std::string(path)] = static_cast<method_label>(methods_.size() - 1);
}

void request_counters::count(const request_outcome& outcome) {
  const std::lock_guard lock(mutex_);
  auto& outcomes = methods_[static_cast<std::size_t>(outcome.method)].outcomes;
  for (auto& entry : outcomes)
    if (entry.status == outcome.status && entry.error_code == outcome.error_code &&
        entry.reason == outcome.reason)
      return void(++entry.count);
  outcomes.push_back({outcome.status, outcome.error_code, outcome.reason, 1});
}

void request_counters::collect(metric_set& metrics, const std::string& port) const {
  std::unique_lock lock(mutex_);
  const auto methods = methods_;
  lock.unlock();
  for (const auto& [service, method, outcomes] : methods)
    for (const auto& entry : outcomes)
      add_metrics(metrics,
                  {{"port", port},
                   {"service", service},
                   {"method", method},
                   {"status", std::to_string(entry.status)},
                   {"code", troupe::to_string(entry.error_code)},
                   {"reason", std::string(name_of(entry.reason))}},
                  {{metric_kind::counter, "gateway_requests", entry.count, "HTTP requests that have ended"}});
}

request_counters& port_metrics::add_loop() {
  const std::lock_guard lock(mutex_);
  return loops_.emplace_back();
}

void port_metrics::collect(metric_set& metrics, const std::string& port) const {
  using enum metric_kind;
  std::uint64_t all_closed = 0;
  for (std::size_t i = 0; i < closed_.size(); ++i) {
    const auto closed = closed_[i].load();
    all_closed += closed;
    if (closed > 0)
      add_metrics(metrics, {{"port", port}, {"reason", end_reason_names[i]}},
                  {{counter, "gateway_connections_closed", closed, "HTTP connections closed or rejected"}});
  }
  const auto accepted = accepted_.load();  // read last, so that it is at least `all_closed`
  add_metrics(metrics, {{"port", port}},
              {{counter, "gateway_connections_accepted", accepted, "HTTP connections accepted"},
               {gauge, "gateway_connections", accepted - all_closed, "Open HTTP connections"}});
  const std::lock_guard lock(mutex_);
  for (const auto& loop : loops_) loop.collect(metrics, port);
}

}  // namespace troupe::http
