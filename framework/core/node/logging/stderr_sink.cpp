#include "node/logging/stderr_sink.hpp"

#include <algorithm>
#include <csignal>
#include <string>
#include <utility>

#include <poll.h>
#include <unistd.h>

#include "base/os/thread.hpp"
#include "node/logging/log_formatter.hpp"

namespace troupe {

namespace {

constexpr int poll_timeout_ms = 100;

/// Waits until a write to stderr would not block, which includes a write that would fail, as on a broken
/// pipe. Returns false after `poll_timeout_ms`.
bool wait_until_writable() {
  pollfd stream{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return ::poll(&stream, 1, poll_timeout_ms) != 0;
}

/// Blocks all signals on the writer thread. Signals should go to the application's threads, and a SIGPIPE
/// from stderr must not kill the process.
void block_signals() {
  sigset_t signals;
  ::sigfillset(&signals);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

stderr_sink::stderr_sink(log_format format) {
  stream_.set_formatter(make_log_formatter(format));
  writer_ = os::start_thread("log writer", [this] { run_writer(); });
}

stderr_sink::~stderr_sink() {
  if (!process_.is_same_process()) {
    writer_.detach();
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  changed_.notify_one();
  writer_.join();
}

void stderr_sink::log(const spdlog::details::log_msg& line) {
  if (!process_.is_same_process()) return;
  auto truncated = line;
  truncated.payload = {line.payload.data(), std::min(line.payload.size(), max_log_line_bytes)};
  const std::lock_guard lock(mutex_);
  if (pending_.size() == max_lines) {
    ++dropped_;
    return;
  }
  pending_.emplace_back(truncated);
  if (pending_.size() == 1) changed_.notify_one();
}

void stderr_sink::run_writer() {
  block_signals();
  for (;;) {
    std::vector<spdlog::details::log_msg_buffer> batch;
    std::uint64_t dropped = 0;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return closing_ || !pending_.empty(); });
      if (pending_.empty()) return;
      batch.swap(pending_);
      dropped = std::exchange(dropped_, 0);
    }
    for (const auto& line : batch)
      if (!write(line)) return;
    if (dropped == 0) continue;
    const auto text = std::to_string(dropped) +
                      " log lines were dropped because they were logged faster than stderr accepted them";
    if (!write({batch.back().logger_name, spdlog::level::warn, text})) return;
  }
}

bool stderr_sink::write(const spdlog::details::log_msg& line) {
  while (!wait_until_writable())
    if (is_closing()) return false;
  stream_.log(line);
  return true;
}

bool stderr_sink::is_closing() {
  const std::lock_guard lock(mutex_);
  return closing_;
}

}  // namespace troupe
