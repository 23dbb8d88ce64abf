// A virtual actor that stores one integer (a read/write register), for tests and benchmarks.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "cell.troupe.hpp"

namespace troupe::test {

class cell : public cells::CellService {
 public:
  explicit cell(std::string node = "") : node_(std::move(node)) {}

  task<GetResults> get(context&) override { co_return {.value = value(), .node = node_}; }
  task<std::uint64_t> swap(context&, std::uint64_t next) override {
    co_return std::exchange(state_.edit()->value, next);
  }
  task<> set(context&, std::uint64_t next) override { return write(next); }
  task<> setLater(context& ctx, std::uint64_t next, std::uint32_t millis) override {
    co_return ctx.set_reminder(std::to_string(next), {.delay = std::chrono::milliseconds(millis)});
  }
  task<> on_reminder(context&, const reminder& fired) override { return write(std::stoull(fired.name)); }

  std::uint64_t value() { return state_->value; }
  task<> write(std::uint64_t value) {
    state_.edit()->value = value;
    co_return;
  }

 private:
  std::string node_;
};

}  // namespace troupe::test
