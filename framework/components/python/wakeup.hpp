// How the node's threads wake Python code. They never take the GIL or touch a Python object, so they cannot
// deadlock with the interpreter or crash it while it exits. Python waits for a file descriptor instead, which
// works for threads, asyncio and gevent alike.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <spdlog/sinks/base_sink.h>

#include "base/os/fork_detector.hpp"

namespace troupe::python {

/// An eventfd that is readable while tokens are queued. Thread-safe.
class notifier {
 public:
  /// Throws `start_error` if the process has no file descriptors left.
  notifier();
  notifier(const notifier&) = delete;
  ~notifier();

  int descriptor() const { return descriptor_; }
  std::uint64_t make_token() { return ++last_token_; }
  void notify(std::uint64_t token);
  /// Returns no tokens in a forked child, which must not take the notifications of its parent.
  std::vector<std::uint64_t> drain();
  bool is_in_this_process() const { return creator_.is_same_process(); }

 private:
  const os::process_mark creator_;
  const int descriptor_;
  std::atomic<std::uint64_t> last_token_ = 0;
  std::mutex mutex_;
  std::vector<std::uint64_t> tokens_;
};

/// An event that is set once. Thread-safe.
class wakeup {
 public:
  explicit wakeup(std::shared_ptr<notifier> target)
      : notifier_(std::move(target)), token_(notifier_->make_token()) {}

  std::uint64_t token() const { return token_; }
  bool is_set() const { return is_set_; }
  void set() {
    if (!is_set_.exchange(true)) notifier_->notify(token_);
  }

 private:
  const std::shared_ptr<notifier> notifier_;
  const std::uint64_t token_;
  std::atomic<bool> is_set_ = false;
};
using wakeup_ptr = std::shared_ptr<wakeup>;

/// Holds the node's log messages until a Python thread takes them. Thread-safe.
class log_queue final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  using entry = std::pair<spdlog::level::level_enum, std::string>;

  /// Returns a descriptor that is readable while there are messages, and after `close`.
  int descriptor() const { return notifier_.descriptor(); }
  /// Returns nullopt if the queue is closed and empty, and in a forked child.
  std::optional<std::vector<entry>> take();
  void close();

 private:
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override {}

  notifier notifier_;
  std::vector<entry> entries_;
  std::size_t dropped_ = 0;
  bool is_closed_ = false;
};

}  // namespace troupe::python
