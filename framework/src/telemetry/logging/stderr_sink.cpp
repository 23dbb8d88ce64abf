#include "telemetry/logging/stderr_sink.hpp"

#include <algorithm>
#include <csignal>
#include <string>
#include <utility>

#include <poll.h>
#include <unistd.h>

#include "os/thread.hpp"
#include "telemetry/logging/log_formatter.hpp"

namespace troupe {

namespace {

constexpr int patience = 100;  // milliseconds

/// Or an error to come, as of a pipe whose reader has gone.
bool has_room() {
  pollfd stream{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return ::poll(&stream, 1, patience) != 0;
}

/// They are for the program's own threads, and that of a broken pipe for nobody.
void block_signals() {
  sigset_t signals;
  ::sigfillset(&signals);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

stderr_sink::stderr_sink(log_format how) {
  stream_.set_formatter(formatter_of(how));
  writer_ = os::start_thread("log writer", [this] { write_all(); });
}

stderr_sink::~stderr_sink() {
  if (!process_.is_here()) {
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
  if (!process_.is_here()) return;
  auto kept = line;
  kept.payload = {line.payload.data(), std::min(line.payload.size(), log_line_bytes_max)};
  const std::lock_guard lock(mutex_);
  if (waiting_.size() == lines_max) {
    ++left_out_;
    return;
  }
  waiting_.emplace_back(kept);
  if (waiting_.size() == 1) changed_.notify_one();
}

void stderr_sink::write_all() {
  block_signals();
  for (;;) {
    std::vector<spdlog::details::log_msg_buffer> taken;
    std::uint64_t left_out = 0;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return closing_ || !waiting_.empty(); });
      if (waiting_.empty()) return;
      taken.swap(waiting_);
      left_out = std::exchange(left_out_, 0);
    }
    for (const auto& each : taken)
      if (!write(each)) return;
    if (left_out == 0) continue;
    const auto text = std::to_string(left_out) + " lines were left out: more came than could be written";
    if (!write({taken.back().logger_name, spdlog::level::warn, text})) return;
  }
}

bool stderr_sink::write(const spdlog::details::log_msg& line) {
  while (!has_room())
    if (is_closing()) return false;
  stream_.log(line);
  return true;
}

bool stderr_sink::is_closing() {
  const std::lock_guard lock(mutex_);
  return closing_;
}

}  // namespace troupe
