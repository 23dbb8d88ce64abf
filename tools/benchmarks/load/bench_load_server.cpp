// The replica of tools/bench load. Its workers are the times at which they are free again: no thread and no
// processor is kept, so the queue is that of the textbook on any machine.
#include <algorithm>
#include <array>
#include <chrono>

#include <troupe/troupe.hpp>

#include "load.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

class queue_service final : public bench::QueueService {
 public:
  troupe::task<> work(troupe::context& ctx, WorkParams::Reader params, WorkResults::Builder) override {
    const auto now = troupe::runtime::now();
    auto& soonest = *std::min_element(free_at_.begin(), free_at_.end());
    soonest = std::max(soonest, now) + std::chrono::microseconds(params.getMicros());
    co_await ctx.sleep(soonest - now);
  }

  troupe::task<> echo(troupe::context&, EchoParams::Reader params, EchoResults::Builder results) override {
    results.setText(params.getText());
    co_return;
  }

 private:
  std::array<troupe::time_point, 8> free_at_{};
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<queue_service>({.runs_on = troupe::placement::event_loop});
  });
}
