// The last lines that handlers wrote, by the calls that they are of: what `troupe trace` shows beside
// attempts.
#pragma once

#include <cstddef>
#include <mutex>
#include <string>
#include <vector>

#include <spdlog/sinks/base_sink.h>

#include <troupe/detail/base/ring_buffer.hpp>
#include <troupe/rpc/trace_context.hpp>

namespace troupe {

struct call_line {
  std::string level;
  std::string text;  // its beginning
  std::string call;  // as `call_name` has it
  rpc::trace_context trace;
};

class call_log_buffer final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  static constexpr std::size_t lines_max = 1024;
  static constexpr std::size_t text_bytes_max = 500;

  /// Oldest first.
  std::vector<call_line> of_trace(const rpc::trace_context& which);

 private:
  void sink_it_(const spdlog::details::log_msg& line) override;
  void flush_() override {}

  ring_buffer<call_line> kept_{lines_max};
};

}  // namespace troupe
