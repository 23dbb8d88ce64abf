#include <utility>

#include <troupe/detail/server/param_stream.hpp>
#include <troupe/detail/server/result_stream.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/wire/frame.hpp>

#include "server/incoming_request.hpp"
#include "server/peer_budget.hpp"

namespace troupe::server {

param_stream::param_stream(incoming_request& of)
    : of_(&of), budget_(of.budget()), receive_window_(of.params_credit()) {}

wire::message_ptr param_stream::take() {
  auto next = items_.take();
  if (!next) return nullptr;
  give(receive_window_.read(wire::header_bytes + next->message->bytes()));
  return std::move(next->message);
}

void param_stream::when_ready(std::function<void()> ready) {
  give(receive_window_.waits());
  items_.when_ready(std::move(ready));
}

void param_stream::give(std::size_t credit) {
  if (credit > 0 && of_ != nullptr) of_->say({.of = of_, .credit = credit});
}

void param_stream::close() {
  // Another task may still wait for an item.
  if (!items_.is_over())
    items_.end(std::make_unique<error>(error{code::cancelled, "the stream's handler has ended"}));
  of_ = nullptr;
}

result<void> param_stream::add(wire::message_ptr item) {
  const auto said = wire::read_item(*item);
  if (!said) return said.error();
  if (said->last) return items_.end(), result<void>{};
  if (!window_.is_open())
    return error{code::invalid_argument, "it sends more of a stream than its reader has room for"};
  window_.sent(wire::header_bytes + item->bytes());
  memory_charge charge(budget_, memory_use::buffers, item->bytes() + sizeof(wire::message));
  items_.add({std::move(item), std::move(charge)});
  return {};
}

void param_stream::cut() {
  items_.end(std::make_unique<error>(error{code::cancelled, "nobody waits for the answer any more"}));
}

}  // namespace troupe::server
