// A log sink that keeps the most recent lines written by handlers, tagged with their call and trace. `troupe
// trace` shows these lines next to the attempts of a trace. Thread-safe.
#pragma once

#include <cstddef>
#include <mutex>
#include <string>
#include <vector>

#include <spdlog/sinks/base_sink.h>

#include <troupe/trace_context.hpp>

#include "base/ring_buffer.hpp"

namespace troupe {

struct call_log_line {
  std::string level;
  std::string message;  // Truncated to `max_message_bytes`.
  std::string call;     // The call id, as formatted by `call_name`.
  rpc::trace_context trace;
};

class call_log_buffer final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  static constexpr std::size_t max_lines = 1024;
  static constexpr std::size_t max_message_bytes = 500;

  /// Returns the lines that belong to `trace`, oldest first.
  std::vector<call_log_line> find_by_trace(const rpc::trace_context& trace);

 private:
  void sink_it_(const spdlog::details::log_msg& line) override;
  void flush_() override {}

  ring_buffer<call_log_line> lines_{max_lines};
};

}  // namespace troupe
