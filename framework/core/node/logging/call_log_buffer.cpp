#include "node/logging/call_log_buffer.hpp"

#include <algorithm>

#include "base/rpc/log_context.hpp"

namespace troupe {

std::vector<call_log_line> call_log_buffer::find_by_trace(const rpc::trace_context& trace) {
  const std::lock_guard lock(mutex_);
  std::vector<call_log_line> found;
  lines_.for_each([&](const call_log_line& line) {
    if (line.trace.high == trace.high && line.trace.low == trace.low) found.push_back(line);
  });
  return found;
}

void call_log_buffer::sink_it_(const spdlog::details::log_msg& line) {
  const auto origin = rpc::log_context::parse({line.logger_name.data(), line.logger_name.size()});
  if (origin.call.empty()) return;
  auto& entry = lines_.add();
  const auto level = spdlog::level::to_string_view(line.level);
  entry.level.assign(level.data(), level.size());
  entry.message.assign(line.payload.data(), std::min(line.payload.size(), max_message_bytes));
  entry.call = origin.call;
  entry.trace = origin.trace;
}

}  // namespace troupe
