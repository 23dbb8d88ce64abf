#include "router/incoming_stream.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "wire/frame.hpp"

namespace troupe::router {

std::uint32_t incoming_stream::initial_credit(std::size_t other_streams) {
  if (std::exchange(has_initial_credit_, true)) return initial_credit_;
  // A stream whose memory is limited (`admit_` is set) gets a smaller flow-control window, because a small
  // queued item occupies several times its wire size in memory. The windows of 1,000 such streams add up to
  // 12 MiB.
  constexpr std::size_t shared_budget = 2u << 20, min_window = 4u << 10;
  initial_credit_ = streaming::stream_window::initial_size(other_streams);
  if (admit_)
    initial_credit_ =
        std::min(initial_credit_,
                 static_cast<std::uint32_t>(std::max(shared_budget / (other_streams + 1), min_window)));
  return initial_credit_;
}

// `begin` and `cancel` may run concurrently. `begin` writes `attempt_` and then reads `is_cancelled_`, and
// `cancel` does the reverse, so at least one of them notices that the attempt must be cancelled.
bool incoming_stream::begin(attempt_id attempt) {
  attempt_ = attempt.value;
  return !is_cancelled_;
}

void incoming_stream::end(std::unique_ptr<call_error> stream_error) {
  if (is_end_observed_.exchange(false)) end_observer_(stream_error.get());
  auto writer_error = writer && stream_error ? std::make_unique<call_error>(*stream_error) : nullptr;
  items_.end(std::move(stream_error));
  end_wait_for_headers();
  if (writer) writer->close(std::move(writer_error));
}

void incoming_stream::receive_headers(metadata_list headers) {
  if (has_headers_) return;
  metadata_.set({.headers = std::move(headers)});
  has_headers_ = true;
  end_wait_for_headers();
}

void incoming_stream::receive_final_metadata(rpc::response_metadata received) {
  if (has_headers_) received.headers.clear();
  metadata_.set(std::move(received));
}

void incoming_stream::when_headers_ready(std::function<void()> on_ready) {
  if (const std::lock_guard lock(headers_mutex_); are_headers_pending_) {
    on_headers_ = std::move(on_ready);
    return;
  }
  on_ready();
}

void incoming_stream::end_wait_for_headers() {
  std::unique_lock lock(headers_mutex_);
  are_headers_pending_ = false;
  const auto on_ready = std::exchange(on_headers_, nullptr);
  lock.unlock();
  if (on_ready) on_ready();
}

wire::message_ptr incoming_stream::take() {
  grant_credit(std::exchange(deferred_credit_, 0));
  auto next = items_.take();
  if (!next) return nullptr;
  // Each attempt has its own flow-control window. Start a new one if the stream was resumed, so that reading
  // old items grants no credit to the new attempt.
  if (std::exchange(window_attempt_, next->attempt) != next->attempt)
    receive_window_ = streaming::receive_window(initial_credit_);
  const auto credit = receive_window_.on_read(wire::header_bytes + next->item->bytes());
  if (admit_)
    deferred_credit_ = credit;
  else
    grant_credit(credit);
  return std::move(next->item);
}

void incoming_stream::grant_credit(std::size_t credit) {
  if (credit > 0) channel_->post_stream_command({.attempt = window_attempt_, .credit = credit});
}

void incoming_stream::when_ready(std::function<void()> on_ready) {
  if (!admit_) grant_credit(receive_window_.on_drained());
  items_.when_ready(std::move(on_ready));
}

void incoming_stream::cancel() {
  is_cancelled_ = true;
  const attempt_id attempt{attempt_};
  if (items_.stop_reading() && attempt) channel_->post_stream_command({.attempt = attempt});
  if (!is_end_observed_.exchange(false)) return;
  call_error reason{{code::cancelled, "the caller stopped reading the stream"}};
  end_observer_(&reason);
}

}  // namespace troupe::router
