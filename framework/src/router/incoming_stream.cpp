#include <algorithm>
#include <utility>

#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/wire/frame.hpp>

namespace troupe::router {

std::uint32_t incoming_stream::first_credit(std::size_t others) {
  if (std::exchange(is_asked_for_, true)) return first_credit_;
  // A queued item of a few bytes takes several times its credit. The windows of 1,000 streams with limited
  // memory add up to 12 MiB.
  constexpr std::size_t shared = 2u << 20, smallest = 4u << 10;
  first_credit_ = streaming::stream_window::beside(others);
  if (admit_)
    first_credit_ =
        std::min(first_credit_, static_cast<std::uint32_t>(std::max(shared / (others + 1), smallest)));
  return first_credit_;
}

// Whichever of `begin` and `leave` comes later sees what the other one has noted.
bool incoming_stream::begin(attempt_id from) {
  from_ = from.value;
  return !has_left_;
}

void incoming_stream::end(std::unique_ptr<call_error> why) {
  items_.end(std::move(why));
  if (sends) sends->close();
}

wire::message_ptr incoming_stream::take() {
  give(std::exchange(deferred_credit_, 0));
  auto next = items_.take();
  if (!next) return nullptr;
  // What was read of one sender is no credit for the next.
  if (std::exchange(noted_, next->from) != next->from)
    receive_window_ = streaming::receive_window(first_credit_);
  const auto credit = receive_window_.read(wire::header_bytes + next->item->bytes());
  if (admit_)
    deferred_credit_ = credit;
  else
    give(credit);
  return std::move(next->item);
}

void incoming_stream::give(std::size_t credit) {
  if (credit > 0) channel_->tell({.of = noted_, .credit = credit});
}

void incoming_stream::when_ready(std::function<void()> ready) {
  if (!admit_) give(receive_window_.waits());
  items_.when_ready(std::move(ready));
}

void incoming_stream::leave() {
  has_left_ = true;
  const attempt_id from{from_};
  if (items_.leave() && from) channel_->tell({.of = from});
}

}  // namespace troupe::router
