#include "server/request_list.hpp"

namespace troupe::server {

namespace {

/// A list with more requests than this is searched through `index_` instead of linearly. The index is dropped
/// when the list shrinks to half this size.
constexpr std::size_t max_linear_search_size = 32;

}  // namespace

void request_list::add(incoming_request& request) {
  ++size_;
  if (!index_.empty()) index_.emplace(request.attempt().value, &request);
  request.dispatch.next = first_;
  if (first_ != nullptr) first_->dispatch.previous = &request;
  first_ = &request;
}

void request_list::remove(incoming_request& request) {
  --size_;
  if (!index_.empty()) {
    index_.erase({request.attempt().value, &request});
    if (size_ <= max_linear_search_size / 2) index_.clear();
  }
  auto& state = request.dispatch;
  if (state.previous != nullptr)
    state.previous->dispatch.next = state.next;
  else
    first_ = state.next;
  if (state.next != nullptr) state.next->dispatch.previous = state.previous;
  state.previous = state.next = nullptr;
}

incoming_request* request_list::find(attempt_id attempt) const {
  if (size_ > max_linear_search_size) {
    if (index_.empty())
      for_each([this](incoming_request& request) { index_.emplace(request.attempt().value, &request); });
    const auto found = index_.lower_bound({attempt.value, nullptr});
    return found != index_.end() && found->first == attempt.value ? found->second : nullptr;
  }
  auto* request = first_;
  while (request != nullptr && request->attempt() != attempt) request = request->dispatch.next;
  return request;
}

incoming_request* request_list::pop_front() {
  auto* const request = first_;
  if (request != nullptr) remove(*request);
  return request;
}

}  // namespace troupe::server
