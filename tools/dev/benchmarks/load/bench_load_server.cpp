// Replica for `tools/dev/bench load`. It simulates a first-come, first-served queue with eight workers. Each
// worker is represented only by the time at which it becomes free, and handlers sleep until their simulated
// completion time. The queue therefore needs no threads or CPU, and behaves the same on any machine.
#include <algorithm>
#include <array>
#include <chrono>

#include <troupe/troupe.hpp>

#include "load.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

class queue_service final : public bench::QueueService {
 public:
  troupe::task<> work(troupe::context& ctx, std::uint32_t micros) override {
    const auto now = troupe::runtime::now();
    auto& worker_free_at = *std::min_element(free_at_.begin(), free_at_.end());
    worker_free_at = std::max(worker_free_at, now) + std::chrono::microseconds(micros);
    co_await troupe::uninterruptible(ctx.sleep(worker_free_at - now));
  }

  troupe::task<std::string> echo(troupe::context&, std::string text) override { co_return text; }

 private:
  std::array<troupe::time_point, 8> free_at_{};
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<queue_service>({.runs_on = troupe::placement::event_loop});
  });
}
