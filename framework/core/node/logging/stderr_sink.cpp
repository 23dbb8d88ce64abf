#include "node/logging/stderr_sink.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include <poll.h>
#include <spdlog/pattern_formatter.h>
#include <unistd.h>

#include <troupe/ids.hpp>

#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/os/thread.hpp"
#include "base/rpc/log_context.hpp"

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

using spdlog::details::log_msg;

std::string_view view_of(spdlog::string_view_t text) { return {text.data(), text.size()}; }

/// Formats lines for human readers:
///
///   2026-12-24 14:05:09.123Z info  [cart-1 0f3c91d2a7b4e865-1000001] 3 reserved
class text_formatter final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& buffer) override {
    constexpr std::size_t max_prefix_bytes = 300;  // Reserved for the time, the level and the names.
    const auto name = rpc::log_context::parse(view_of(line.logger_name)).display_name();
    const auto text = escape_log_entry(view_of(line.payload));
    auto sanitized = line;
    sanitized.logger_name = name;
    sanitized.payload = std::string_view(text).substr(0, max_log_line_bytes - max_prefix_bytes);
    pattern_.format(sanitized, buffer);
    line.color_range_start = sanitized.color_range_start;
    line.color_range_end = sanitized.color_range_end;
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<text_formatter>(); }

 private:
  spdlog::pattern_formatter pattern_{"%Y-%m-%d %H:%M:%S.%eZ %^%-5l%$ [%n] %v",
                                     spdlog::pattern_time_type::utc};
};

/// Formats a time as RFC 3339, in UTC.
std::string format_timestamp(spdlog::log_clock::time_point timestamp) {
  const auto micros = timestamp.time_since_epoch() % 1s / 1us;
  const auto seconds = spdlog::log_clock::to_time_t(timestamp);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  const auto length = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text.data() + length, text.size() - length, ".%06dZ", static_cast<int>(micros));
  return text.data();
}

/// Formats each line as a JSON object. Trace fields use OpenTelemetry's names (`trace_id`, `span_id`).
class json_formatter final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& buffer) override {
    const auto origin = rpc::log_context::parse(view_of(line.logger_name));
    json_object fields;
    fields.add("time", format_timestamp(line.time));
    fields.add("level", view_of(spdlog::level::to_string_view(line.level)));
    fields.add("node", origin.node);
    if (!origin.call.empty()) fields.add("call_id", origin.call);
    if (origin.trace) fields.add("trace_id", origin.trace.id()).add("span_id", to_hex(origin.trace.span));
    auto message = view_of(line.payload);
    std::string text;
    do {  // Halve the message until the line fits. Escaping can turn one byte into six.
      text = json_object(fields).add("message", message).text();
      message = message.substr(0, message.size() / 2);
    } while (text.size() >= max_log_line_bytes);
    text += '\n';
    buffer.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<json_formatter>(); }
};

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
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return closing_ || !pending_.empty(); });
    if (pending_.empty()) return;
    const auto batch = std::exchange(pending_, {});
    const auto dropped = std::exchange(dropped_, 0);
    lock.unlock();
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
    if (const std::lock_guard lock(mutex_); closing_) return false;
  stream_.log(line);
  return true;
}

std::unique_ptr<spdlog::formatter> make_log_formatter(log_format format) {
  if (format == log_format::json) return std::make_unique<json_formatter>();
  return std::make_unique<text_formatter>();
}

}  // namespace troupe
