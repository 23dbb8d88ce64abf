#include "server_status.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::attach {

health parse_health(code status, std::string_view response) {
  constexpr std::uint64_t serving = 1, service_unknown = 3;
  if (status == code::not_found) return health::unknown_service;
  if (status == code::unimplemented) return health::unimplemented;
  if (status != code::ok) return health::no_verdict;
  const auto reported = protobuf::wire_fields(response).integer(1);
  return reported == serving           ? health::serving
         : reported == service_unknown ? health::unknown_service
                                       : health::not_serving;
}

bool is_transport_error(const error& status) {
  constexpr std::array phrases = {"socket",    "connection", "broken pipe",
                                  "goaway",    "rst_stream", "stream removed",
                                  "transport", "end of tcp", "cancelling all calls"};
  auto text = status.message;
  for (auto& letter : text) letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return (status.code == code::unavailable || status.code == code::cancelled) &&
         (text == "cancelled" || std::ranges::any_of(phrases, [&](const char* phrase) {
            return text.find(phrase) != std::string::npos;
          }));
}

void server_status::on_outage(std::string reason) {
  outage = std::move(reason);
  not_serving.clear();
}

void server_status::on_response() {
  liveness = liveness::alive;
  outage.clear();
}

void server_status::on_health(const std::string& service, health verdict) {
  if (verdict == health::not_serving)
    not_serving.insert(service);
  else if (verdict != health::no_verdict)
    not_serving.erase(service);
}

std::string server_status::problem_of(const std::string& service) const {
  if (!outage.empty()) return outage;
  if (liveness != liveness::alive) return "the gRPC server does not respond";
  return not_serving.contains(service) ? "the gRPC server's health service reports NOT_SERVING" : "";
}

server_status shared_status::watch(std::function<void()> on_change) {
  const std::lock_guard lock(mutex_);
  watchers_.push_back(std::move(on_change));
  return status_;
}

void shared_status::update(const std::function<void(server_status&)>& change) {
  std::unique_lock lock(mutex_);
  const auto previous = status_;
  change(status_);
  if (status_ == previous) return;
  const auto watchers = std::exchange(watchers_, {});
  lock.unlock();
  for (const auto& notify : watchers) notify();
}

void shared_status::report_load(load_metrics load, time_point now) {
  if (load.empty()) return;
  update([&](server_status& status) {
    if (now < status.load_reported_at + 100ms) return;
    status.load = std::move(load);
    status.load_reported_at = now;
  });
}

}  // namespace troupe::attach
