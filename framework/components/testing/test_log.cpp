#include "testing/test_log.hpp"

#include <utility>

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>

#include "actors/clock.hpp"
#include "base/glob.hpp"

namespace troupe::testing {

namespace {

class test_log_sink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  test_log_sink(std::shared_ptr<test_log> target, std::string node)
      : log_(std::move(target)), node_(std::move(node)) {}

 private:
  void sink_it_(const spdlog::details::log_msg& record) override {
    log_->add(node_, fmt::format("{}: {}", spdlog::level::to_string_view(record.level), record.payload));
  }
  void flush_() override {}

  std::shared_ptr<test_log> log_;
  std::string node_;
};

}  // namespace

std::string timed_line(duration elapsed, std::string_view source, std::string_view message) {
  return fmt::format("{:11.6f} {:12} {}\n", to_seconds(elapsed), source, message);
}

test_log::test_log() : started_(runtime::now()) {}

void test_log::add(std::string source, std::string message) {
  const std::lock_guard lock(mutex_);
  if (lines_.size() == max_lines) lines_.pop_front();
  lines_.push_back({runtime::now() - started_, std::move(source), std::move(message)});
}

spdlog::sink_ptr test_log::make_sink(std::string node) {
  return std::make_shared<test_log_sink>(shared_from_this(), std::move(node));
}

std::string test_log::format(std::string_view name_pattern) const {
  std::string output;
  const std::lock_guard lock(mutex_);
  for (const auto& entry : lines_)
    if (glob_matches(name_pattern, entry.source))
      output += timed_line(entry.elapsed, entry.source, entry.message);
  return output;
}

}  // namespace troupe::testing
