// A virtual actor that stores one integer (a read/write register), for tests and benchmarks.
#pragma once

#include <string>
#include <utility>

#include "cell.troupe.hpp"

namespace troupe::test {

class cell : public cells::CellService {
 public:
  using State = cells::CellState;

  cell(const actor_key&, state<State> actor_state, std::string node)
      : state_(actor_state), node_(std::move(node)) {}

  task<> get(context&, GetParams::Reader, GetResults::Builder results) override {
    results.setValue(value());
    results.setNode(node_);
    co_return;
  }
  task<> swap(context&, SwapParams::Reader params, SwapResults::Builder results) override {
    results.setBefore(value());
    return write(params.getValue());
  }
  task<> set(context&, SetParams::Reader params, SetResults::Builder) override {
    return write(params.getValue());
  }
  task<> setLater(context& ctx, SetLaterParams::Reader params, SetLaterResults::Builder) override {
    ctx.set_reminder(std::to_string(params.getValue()),
                     {.delay = std::chrono::milliseconds(params.getMillis())});
    co_return;
  }
  task<> on_reminder(context&, const reminder& fired) override { return write(std::stoull(fired.name)); }

  std::uint64_t value() { return state_->getValue(); }
  task<> write(std::uint64_t value) {
    state_.edit().setValue(value);
    co_return;
  }

 private:
  state<State> state_;
  std::string node_;
};

}  // namespace troupe::test
