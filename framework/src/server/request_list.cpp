#include "server/request_list.hpp"

namespace troupe::server {

namespace {

/// A longer list is searched through the index. The index is dropped at half of this size.
constexpr std::size_t scanned_max = 32;

}  // namespace

void request_list::add(incoming_request& request) {
  ++size_;
  if (!index_.empty()) index_.emplace(request.attempt().value, &request);
  request.notes.next = first_;
  if (first_ != nullptr) first_->notes.previous = &request;
  first_ = &request;
}

void request_list::remove(incoming_request& request) {
  --size_;
  if (!index_.empty()) {
    index_.erase({request.attempt().value, &request});
    if (size_ <= scanned_max / 2) index_.clear();
  }
  auto& notes = request.notes;
  if (notes.previous != nullptr)
    notes.previous->notes.next = notes.next;
  else
    first_ = notes.next;
  if (notes.next != nullptr) notes.next->notes.previous = notes.previous;
  notes.previous = notes.next = nullptr;
}

incoming_request* request_list::find(attempt_id attempt) const {
  if (size_ > scanned_max) {
    if (index_.empty())
      for_each([this](incoming_request& each) { index_.emplace(each.attempt().value, &each); });
    const auto found = index_.lower_bound({attempt.value, nullptr});
    return found != index_.end() && found->first == attempt.value ? found->second : nullptr;
  }
  auto* request = first_;
  while (request != nullptr && request->attempt() != attempt) request = request->notes.next;
  return request;
}

incoming_request* request_list::take_one() {
  auto* const request = first_;
  if (request != nullptr) remove(*request);
  return request;
}

}  // namespace troupe::server
