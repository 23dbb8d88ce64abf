#include "server/client_session.hpp"

namespace troupe::server {

std::uint32_t& client_session::in_flight_of(const hosted_service* service) {
  for (auto& each : shares_)
    if (each.of == service) return each.in_flight;
  return shares_.emplace_back(share{.of = service}).in_flight;
}

void client_session::credit(const wire::credit& what) const {
  const auto found = streams.find(what.of.value);
  if (found != streams.end()) found->second.handler->was_credited(what.bytes);
}

result<void> client_session::send(attempt_id of, wire::message_ptr item) const {
  const auto found = streams.find(of.value);
  auto* const params = found != streams.end() ? found->second.handler->params() : nullptr;
  return params != nullptr ? params->add(std::move(item)) : result<void>{};  // it may have ended meanwhile
}

void client_session::cancel(attempt_id attempt) const {
  if (auto* const request = under_way.find(attempt)) request->cancel();
}

bool client_session::leave(attempt_id stream, request_list& orphans) {
  const auto found = streams.extract(stream.value);
  if (found.empty()) return false;
  auto& request = *found.mapped().request;
  request.cancel();
  request.notes.from = nullptr;
  orphans.add(request);
  found.mapped().handler->was_cut();
  return true;
}

void client_session::cut(request_list& orphans) {
  while (!streams.empty()) leave({streams.begin()->first}, orphans);
  while (auto* const request = under_way.take_one()) {
    request->cancel();
    request->notes.from = nullptr;
    orphans.add(*request);
  }
}

}  // namespace troupe::server
