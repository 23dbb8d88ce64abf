// Where a node's log goes: to stderr, in colour on a terminal, written by a thread of its own.
//
// Whoever logs never waits: an event loop would be held by a disk that is slow, a terminal that is stopped,
// or a pipe that nobody reads. So many lines wait at most; what has no room among them is left out, and
// counted in a line of its own.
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
#include <spdlog/sinks/sink.h>
#include <spdlog/sinks/stdout_color_sinks.h>

#include <troupe/config/options.hpp>

#include "os/process_mark.hpp"

namespace troupe {

class stderr_sink final : public spdlog::sinks::sink {
 public:
  static constexpr std::size_t lines_max = 1000;

  explicit stderr_sink(log_format how = log_format::text);
  /// Once what waits is written, or nobody takes it.
  ~stderr_sink() override;
  stderr_sink(const stderr_sink&) = delete;
  stderr_sink& operator=(const stderr_sink&) = delete;

  void log(const spdlog::details::log_msg& line) override;
  void flush() override {}
  void set_pattern(const std::string& pattern) override { stream_.set_pattern(pattern); }
  void set_formatter(std::unique_ptr<spdlog::formatter> how) override {
    stream_.set_formatter(std::move(how));
  }

 private:
  void write_all();
  /// False: nobody takes it, and the node goes.
  bool write(const spdlog::details::log_msg& line);
  bool is_closing();

  spdlog::sinks::stderr_color_sink_mt stream_;
  os::process_mark process_;  // a fork has no thread that would write

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::vector<spdlog::details::log_msg_buffer> waiting_;
  std::uint64_t left_out_ = 0;  // after those that wait
  bool closing_ = false;

  std::thread writer_;
};

}  // namespace troupe
