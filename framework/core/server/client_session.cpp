#include "server/client_session.hpp"

namespace troupe::server {

double& client_session::load_of(const hosted_service* service) {
  for (auto& counter : counters_)
    if (counter.service == service) return counter.in_flight;
  return counters_.emplace_back(service_counter{.service = service}).in_flight;
}

void client_session::add_credit(const wire::credit& credit) const {
  const auto found = streams.find(credit.attempt.value);
  if (found != streams.end()) found->second.stream->on_credit(credit.bytes);
}

result<void> client_session::add_item(attempt_id attempt, wire::message_ptr item) const {
  const auto found = streams.find(attempt.value);
  auto* const params = found != streams.end() ? found->second.stream->params() : nullptr;
  // The stream may have ended already.
  return params != nullptr ? params->add(std::move(item)) : result<void>{};
}

void client_session::cancel(attempt_id attempt) const {
  if (auto* const request = requests.find(attempt)) request->cancel();
}

bool client_session::detach_stream(attempt_id attempt, request_list& orphans) {
  const auto found = streams.extract(attempt.value);
  if (found.empty()) return false;
  auto& request = *found.mapped().request;
  request.cancel();
  load_of(request.dispatch.service) -= request.dispatch.stream_load;
  request.dispatch.session = nullptr;
  orphans.add(request);
  found.mapped().stream->on_reader_gone();
  return true;
}

void client_session::detach_all(request_list& orphans) {
  while (!streams.empty()) detach_stream({streams.begin()->first}, orphans);
  while (auto* const request = requests.pop_front()) {
    request->cancel();
    request->dispatch.session = nullptr;
    orphans.add(*request);
  }
}

}  // namespace troupe::server
