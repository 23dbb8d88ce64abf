#include "testing/test_log.hpp"

#include <utility>

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>

#include "base/glob.hpp"
#include "runtime/clock.hpp"

namespace troupe::testing {

namespace {

class journal_sink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  journal_sink(std::shared_ptr<test_log> to, std::string node) : to_(std::move(to)), node_(std::move(node)) {}

 private:
  void sink_it_(const spdlog::details::log_msg& said) override {
    to_->add(node_, fmt::format("{}: {}", spdlog::level::to_string_view(said.level), said.payload));
  }
  void flush_() override {}

  std::shared_ptr<test_log> to_;
  std::string node_;
};

}  // namespace

std::string timed_line(duration at, std::string_view who, std::string_view what) {
  return fmt::format("{:11.6f} {:12} {}\n", to_seconds(at), who, what);
}

test_log::test_log() : began_(runtime::now()) {}

void test_log::add(std::string who, std::string what) {
  const std::lock_guard lock(mutex_);
  if (lines_.size() == lines_max) lines_.pop_front();
  lines_.push_back({runtime::now() - began_, std::move(who), std::move(what)});
}

spdlog::sink_ptr test_log::sink_of(std::string node) {
  return std::make_shared<journal_sink>(shared_from_this(), std::move(node));
}

std::string test_log::text(std::string_view whose) const {
  std::string all;
  const std::lock_guard lock(mutex_);
  for (const auto& each : lines_)
    if (matches(whose, each.who)) all += timed_line(each.at, each.who, each.what);
  return all;
}

}  // namespace troupe::testing
