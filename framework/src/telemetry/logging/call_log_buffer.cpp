#include "telemetry/logging/call_log_buffer.hpp"

#include <algorithm>

#include "rpc/log_context.hpp"

namespace troupe {

std::vector<call_line> call_log_buffer::of_trace(const rpc::trace_context& which) {
  const std::lock_guard lock(mutex_);
  std::vector<call_line> found;
  kept_.for_each([&](const call_line& each) {
    if (each.trace.high == which.high && each.trace.low == which.low) found.push_back(each);
  });
  return found;
}

void call_log_buffer::sink_it_(const spdlog::details::log_msg& line) {
  const auto from = rpc::log_context::parse({line.logger_name.data(), line.logger_name.size()});
  if (from.call.empty()) return;
  auto& place = kept_.add();
  const auto level = spdlog::level::to_string_view(line.level);
  place.level.assign(level.data(), level.size());
  place.text.assign(line.payload.data(), std::min(line.payload.size(), text_bytes_max));
  place.call = from.call;
  place.trace = from.trace;
}

}  // namespace troupe
