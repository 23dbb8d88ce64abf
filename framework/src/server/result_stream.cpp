#include <utility>

#include <troupe/detail/server/result_stream.hpp>
#include <troupe/wire/frame.hpp>

#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"
#include "server/peer_budget.hpp"

namespace troupe::server {

namespace {

/// The reader begins with so much while the rest is being made.
constexpr std::size_t batch_bytes = 16u << 10;
static_assert(2 * batch_bytes < UINT16_MAX);  // as `usual_bytes_` has it

}  // namespace

result_stream::result_stream(incoming_request& of)
    : of_(&of),
      home_(runtime::run_queue::current()),
      unsent_(of.budget(), memory_use::responses),
      window_(of.stream_credit()) {}

attempt_id result_stream::attempt() const { return of_->attempt(); }

void result_stream::open() {
  phase_ = phase::opening;
  of_->begin_stream(runtime::now());
  of_->say({.of = of_, .opens = shared_from_this()});
}

void result_stream::add(wire::item_envelope& item) {
  const auto bytes = wire::frame_bytes(item.message());
  usual_words_ = static_cast<std::uint32_t>(bytes / sizeof(capnp::word));
  stalled_since_.store(never, std::memory_order_relaxed);
  if (auto whole = item.take_frame(); !whole.empty()) {
    flush();
    unsent_.set(bytes);
    window_.sent(bytes);
    return say(std::move(whole));
  }
  if (frames_.size() + bytes > batch_bytes) flush();
  if (frames_.empty()) frames_.reserve(std::max<std::size_t>(usual_bytes_, bytes));
  wire::append_frame(frames_, item.message());
  unsent_.set(frames_.size());
  window_.sent(bytes);
  if (frames_.size() >= batch_bytes) return flush();
  if (flushes_later_) return;
  flushes_later_ = true;
  home_->post([self = shared_from_this()] {
    self->flushes_later_ = false;
    self->flush();
  });
}

void result_stream::flush() {
  if (frames_.empty()) return;
  usual_bytes_ = static_cast<std::uint16_t>(frames_.size());
  say(std::exchange(frames_, {}));
}

void result_stream::say(std::vector<std::byte> frames) {
  auto charge = unsent_.split();
  if (of_ != nullptr && phase_ == phase::open)
    of_->say({.of = of_, .frames = std::move(frames), .charge = std::move(charge)});
}

void result_stream::when_ready(std::function<void()> ready) {
  flush();
  ready_ = std::move(ready);
  report_stall();
}

bool result_stream::is_backlogged() const {
  return of_->budget() != nullptr && of_->budget()->is_backlogged();
}

void result_stream::report_stall() {
  if (!ready_ || !has_credit() || awaits_resume_ || of_->budget() == nullptr) return;
  awaits_resume_ = true;
  if (stalled_since() == never) stalled_since_.store(runtime::now(), std::memory_order_relaxed);
  of_->say({.of = of_, .stalled = shared_from_this()});
}

void result_stream::resume() {
  home_->post([self = shared_from_this()] {
    self->awaits_resume_ = false;
    self->wake();
  });
}

void result_stream::close() {
  flush();
  phase_ = phase::over;
  if (params_) params_->close();
  of_ = nullptr;
  // Another task may still wait to send on this stream.
  if (ready_) home_->post([self = shared_from_this()] { self->wake(); });
}

void result_stream::wake() {
  if (!has_room() && !is_over()) return report_stall();
  if (const auto ready = std::exchange(ready_, nullptr)) ready();
}

void result_stream::was_credited(std::size_t bytes) {
  home_->post([self = shared_from_this(), bytes] {
    if (self->phase_ == phase::opening) self->phase_ = phase::open;
    self->window_.credited(bytes);
    self->wake();
  });
}

void result_stream::was_cut() {
  if (params_) params_->cut();
  home_->post([self = shared_from_this()] {
    self->phase_ = phase::over;
    self->wake();
  });
}

}  // namespace troupe::server
