// An asynchronous log sink that writes to stderr from a dedicated thread, in color if stderr is a terminal.
//
// Logging never waits for I/O, because a slow disk, a stopped terminal or an unread pipe would otherwise
// block the event loop. At most `max_lines` lines are buffered. Further lines are dropped, and a warning
// reports how many. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <spdlog/details/log_msg_buffer.h>
#include <spdlog/formatter.h>
#include <spdlog/sinks/sink.h>
#include <spdlog/sinks/stdout_color_sinks.h>

#include <troupe/options/node_options.hpp>

#include "base/os/fork_detector.hpp"

namespace troupe {

/// The maximum size of a log line. It equals `PIPE_BUF`, so writing one line to a writable pipe never blocks.
inline constexpr std::size_t max_log_line_bytes = 4096;

/// Messages can contain untrusted strings. Both formats prevent log injection: a message cannot forge a log
/// line or send control sequences to a terminal.
std::unique_ptr<spdlog::formatter> make_log_formatter(log_format format);

class stderr_sink final : public spdlog::sinks::sink {
 public:
  static constexpr std::size_t max_lines = 1000;

  explicit stderr_sink(log_format format = log_format::text);
  /// Writes the buffered lines, but gives up if stderr is not writable for 100 ms.
  ~stderr_sink() override;
  stderr_sink(const stderr_sink&) = delete;
  stderr_sink& operator=(const stderr_sink&) = delete;

  void log(const spdlog::details::log_msg& line) override;
  void flush() override {}
  void set_pattern(const std::string& pattern) override { stream_.set_pattern(pattern); }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
    stream_.set_formatter(std::move(formatter));
  }

 private:
  void run_writer();
  /// Waits until stderr is writable, and writes `line`. Returns false if the sink is closing and stderr stays
  /// blocked.
  bool write(const spdlog::details::log_msg& line);

  spdlog::sinks::stderr_color_sink_mt stream_;
  os::process_mark process_;  // Detects a forked child, which has no writer thread.

  std::mutex mutex_;  // Guards the members below.
  std::condition_variable changed_;
  std::vector<spdlog::details::log_msg_buffer> pending_;
  std::uint64_t dropped_ = 0;  // Lines dropped since `pending_` filled up.
  bool closing_ = false;

  std::thread writer_;
};

}  // namespace troupe
