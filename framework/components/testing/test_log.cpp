#include "testing/test_log.hpp"

#include <utility>

#include "actors/clock.hpp"
#include "base/glob.hpp"
#include "base/rpc/log_context.hpp"

namespace troupe::testing {

std::string timed_line(duration elapsed, std::string_view source, std::string_view message) {
  return fmt::format("{:11.6f} {:12} {}\n", to_seconds(elapsed), source, message);
}

test_log::test_log() : started_(runtime::now()) {}

void test_log::add(std::string source, std::string message) {
  const std::lock_guard lock(lines_mutex_);
  if (lines_.size() == max_lines) lines_.pop_front();
  lines_.push_back({runtime::now() - started_, std::move(source), std::move(message)});
}

void test_log::sink_it_(const spdlog::details::log_msg& record) {
  add(std::string(rpc::log_context::parse({record.logger_name.data(), record.logger_name.size()}).node),
      fmt::format("{}: {}", spdlog::level::to_string_view(record.level), record.payload));
}

std::string test_log::format(std::string_view name_pattern) const {
  std::string output;
  const std::lock_guard lock(lines_mutex_);
  for (const auto& entry : lines_)
    if (glob_matches(name_pattern, entry.source))
      output += timed_line(entry.elapsed, entry.source, entry.message);
  return output;
}

}  // namespace troupe::testing
