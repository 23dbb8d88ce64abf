#include "server/param_stream.hpp"

#include <utility>

#include "server/incoming_request.hpp"
#include "server/peer_budget.hpp"
#include "server/result_stream.hpp"
#include "wire/frame.hpp"
#include "wire/stream.hpp"

namespace troupe::server {

param_stream::param_stream(incoming_request& request)
    : request_(&request),
      budget_(request.head.caller->budget),
      converter_(request.head.converter),
      receive_window_(request.head.params_credit) {}

wire::message_ptr param_stream::take() {
  auto next = items_.take();
  if (!next) return nullptr;
  grant_credit(receive_window_.on_read(wire::header_bytes + next->message->bytes()));
  if (!converter_) return std::move(next->message);
  converted_item_ = {};
  auto converted = converter_->convert_request(next->message->payload());
  auto charge = charge_decoded(budget_, converted->bytes(), 0);
  KJ_REQUIRE(charge.has_value(), "the caller's converted stream items exceed its share of max_memory_bytes");
  converted_item_ = std::move(*charge);
  return converted;
}

bool param_stream::charge_decoded_item(std::size_t decoded_bytes, std::size_t message_bytes) {
  decoded_item_ = {};
  auto charge = charge_decoded(budget_, decoded_bytes, message_bytes);
  if (charge) decoded_item_ = std::move(*charge);
  return charge.has_value();
}

void param_stream::when_ready(std::function<void()> on_ready) {
  grant_credit(receive_window_.on_drained());
  items_.when_ready(std::move(on_ready));
}

void param_stream::grant_credit(std::size_t credit) {
  if (credit > 0 && request_ != nullptr) request_->post_stream_part({.request = request_, .credit = credit});
}

void param_stream::close() {
  // End the stream with an error, because another task may still be waiting for an item.
  if (!items_.is_finished())
    items_.end(std::make_unique<error>(error{code::cancelled, "the stream's handler has finished"}));
  request_ = nullptr;
}

result<void> param_stream::add(wire::message_ptr item) {
  const auto header = wire::read_item(*item);
  if (!header) return header.error();
  if (header->last) return items_.end(), result<void>{};
  if (!window_.has_credit())
    return error{code::invalid_argument,
                 "the peer sent more stream data than its flow-control window allows"};
  window_.consume(wire::header_bytes + item->bytes());
  // Flow control lets each upload send one item of any size, so it does not bound the total. A peer with a
  // short backlog is spared, because other uses can fill the node's budget for a moment.
  has_dropped_item_ |= budget_ &&
                       budget_->buffers.used() + item->bytes() > peer_budget::max_backlog_under_pressure &&
                       !budget_->fits_into_node(item->bytes());
  if (has_dropped_item_) {
    items_.end(std::make_unique<error>(error{code::resource_exhausted,
                                             "the replica has no memory for an item of the upload; send "
                                             "smaller items, or raise max_memory_bytes"}));
    return {};
  }
  auto charge = charge_peer(budget_, &peer_budget::buffers, item->bytes() + sizeof(wire::message));
  items_.add({std::move(item), std::move(charge)});
  return {};
}

void param_stream::cancel() {
  items_.end(
      std::make_unique<error>(error{code::cancelled, "the caller cancelled the call or disconnected"}));
}

}  // namespace troupe::server
