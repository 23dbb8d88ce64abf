#include "net/event_loop.hpp"

#include <algorithm>

#include "net/clock.hpp"
#include "net/connection.hpp"
#include "net/network_fault_injector.hpp"
#include "net/os_interface.hpp"
#include "net/timer.hpp"

namespace troupe::net {

namespace {

/// The most handshake steps (calls to `connection::establish`) that run in one iteration of the event loop.
/// Further steps are deferred to a later iteration.
constexpr std::size_t max_handshake_steps = 4;

}  // namespace

constinit thread_local event_loop* event_loop::current_ = nullptr;

event_loop::event_loop(std::size_t index)
    : index_(index),
      timer_(std::make_unique<timer>(*this, [this] { run_due_jobs(); })),
      backend_(os_interface::current().create_loop(*this)) {}

event_loop::~event_loop() { stop(); }

void event_loop::stop() {
  if (std::exchange(was_stopped_, true)) return;
  post([this] {
    accepts_delayed_jobs_ = false;
    timer_->stop();
    delayed_jobs_.clear();
  });
  backend_->stop();
}

void event_loop::post_at(time_point due, std::function<void()> job) {
  if (!is_current())
    return post([this, due, job = std::move(job)]() mutable { post_at(due, std::move(job)); });
  if (!accepts_delayed_jobs_) return;
  delayed_jobs_.emplace(due, std::move(job));
  timer_->start();
  timer_->fire_by(due);
}

void event_loop::run_due_jobs() {
  const auto current = now();
  while (!delayed_jobs_.empty() && delayed_jobs_.begin()->first <= current)
    delayed_jobs_.extract(delayed_jobs_.begin()).mapped()();
  if (!delayed_jobs_.empty()) timer_->fire_by(delayed_jobs_.begin()->first);
}

network_fault_injector& event_loop::faults() {
  if (!faults_) faults_ = std::make_unique<network_fault_injector>(*this);
  return *faults_;
}

void event_loop::flush() {
  // The list can grow during this loop, because a write may close a connection whose owner then sends on
  // another one.
  for (std::size_t next = 0; next < unflushed_.size();)
    if (auto* const conn = unflushed_[next++]) conn->run_deferred_io();
  unflushed_.clear();
}

bool event_loop::establish(connection& conn) {
  if (handshake_steps_ == max_handshake_steps) return deferred_handshakes_.push_back(&conn), false;
  if (handshake_steps_++ == 0) post([this] { resume_handshakes(); });
  conn.establish();
  return true;
}

void event_loop::resume_handshakes() {
  handshake_steps_ = 0;
  while (!deferred_handshakes_.empty() && handshake_steps_ < max_handshake_steps) {
    auto* const conn = deferred_handshakes_.front();
    deferred_handshakes_.pop_front();
    if (conn != nullptr) establish(*conn);
  }
  flush();
}

void event_loop::forget(connection& conn) {
  std::ranges::replace(unflushed_, &conn, nullptr);
  std::ranges::replace(deferred_handshakes_, &conn, nullptr);
}

}  // namespace troupe::net
