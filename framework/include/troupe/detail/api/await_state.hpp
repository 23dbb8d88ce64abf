// What a suspended handler leaves with whatever is to resume it: a timer, another thread's answer, the last
// of several calls.
//
// Whoever resumes it may come when the handler is gone, as its actor died meanwhile. So the awaiter and the
// one that resumes share a cell, and the end of the awaiter, which is that of the handler's frame, empties
// it. All of it happens in turns of the handler's actor: no lock.
#pragma once

#include <memory>
#include <stdexcept>
#include <utility>
#include <variant>

#include <troupe/task.hpp>

namespace troupe::internal {

template <class Value>
class await_state {
 public:
  explicit await_state(Value empty) : value(std::move(empty)) {}

  /// False once the handler is gone: then `value` is nobody's.
  bool is_awaited() const { return !abandoned_; }
  /// True while a handler waits to be resumed.
  bool is_suspended() const { return static_cast<bool>(handler_); }
  /// Goes on with the handler. Nothing happens where it does not wait, or not yet.
  void resume() {
    if (handler_) std::exchange(handler_, nullptr).resume();
  }

  void suspend(std::coroutine_handle<> handler) { handler_ = handler; }
  void abandon() {
    abandoned_ = true;
    handler_ = nullptr;
    // It may hold what holds this cell: an answer holds its call, which holds its continuation.
    [[maybe_unused]] const auto released = std::move(value);
  }

  Value value;  // what the handler is resumed with

 private:
  std::coroutine_handle<> handler_;
  bool abandoned_ = false;
};

/// The base of an awaiter that leaves a cell.
template <class Value = std::monostate>
class resumable {
 public:
  explicit resumable(Value empty = {}) : cell_(std::make_shared<await_state<Value>>(std::move(empty))) {}
  resumable(resumable&&) = delete;
  ~resumable() { cell_->abandon(); }

 protected:
  std::shared_ptr<await_state<Value>> cell_;
};

/// The base of an awaiter that often need not wait: it leaves a cell only where it does.
class seldom_resumable {
 public:
  seldom_resumable() = default;
  seldom_resumable(seldom_resumable&&) = delete;
  ~seldom_resumable() {
    if (cell_) cell_->abandon();
  }

 protected:
  /// What is to be called, in a turn of the handler's actor, when there is no need to wait any more.
  auto suspend(std::coroutine_handle<> handler) {
    cell_ = std::make_shared<await_state<std::monostate>>(std::monostate());
    cell_->suspend(handler);
    return [cell = cell_] { cell->resume(); };
  }

 private:
  std::shared_ptr<await_state<std::monostate>> cell_;
};

/// Throws std::logic_error because two coroutines use one end of a stream at the same time.
[[noreturn]] inline void throw_concurrent_use() {
  throw std::logic_error("two tasks use one stream at the same time; await each next() or send() in turn");
}

/// A member of an awaiter that ensures that a stream has one waiting coroutine at most. A second one would
/// replace the first, which would never be resumed.
class exclusive_wait {
 public:
  exclusive_wait() = default;
  exclusive_wait(exclusive_wait&&) = delete;
  ~exclusive_wait() { end(); }

  /// Sets the stream's flag, which must outlive this object. Throws std::logic_error if it was set.
  void begin(bool& is_awaited) {
    if (std::exchange(is_awaited, true)) throw_concurrent_use();
    flag_ = &is_awaited;
  }
  void end() {
    if (flag_ != nullptr) *std::exchange(flag_, nullptr) = false;
  }

 private:
  bool* flag_ = nullptr;
};

}  // namespace troupe::internal
