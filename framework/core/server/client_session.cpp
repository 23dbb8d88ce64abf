#include "server/client_session.hpp"

namespace troupe::server {

double client_session::load_of(const hosted_service* service) const {
  for (const auto& counter : counters_)
    if (counter.service == service) return *counter.load;
  return 0;
}

const std::shared_ptr<double>& client_session::load_total(const hosted_service* service) {
  for (const auto& counter : counters_)
    if (counter.service == service) return counter.load;
  return counters_.emplace_back(service_counter{service, std::make_shared<double>()}).load;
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

void client_session::detach_all(request_list& orphans) {
  while (auto* const request = requests.pop_front()) detach(*request, orphans);
}

void detach(incoming_request& request, request_list& orphans) {
  request.cancel();
  request.dispatch.session = nullptr;
  request.dispatch.load.reset();
  orphans.add(request);
}

}  // namespace troupe::server
