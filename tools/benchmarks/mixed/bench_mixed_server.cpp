// Replica for the mixed workload benchmark.
#include <thread>

#include <troupe/troupe.hpp>

#include "mixed.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

class worker_service final : public bench::WorkerService {
 public:
  troupe::task<> work(troupe::context& ctx, WorkParams::Reader params, WorkResults::Builder) override {
    if (failing_) co_return ctx.fail(troupe::code::failed_precondition, "injected failure");
    // Sleeps overshoot by a few hundred microseconds, so spin for the last part of the time.
    constexpr troupe::duration spin_time = std::chrono::microseconds(300);
    const troupe::duration service_time = std::chrono::microseconds(params.getMicros());
    const auto end = troupe::runtime::now() + service_time;
    if (service_time > spin_time) std::this_thread::sleep_for(service_time - spin_time);
    while (troupe::runtime::now() < end) continue;
    co_return;
  }

  troupe::task<> poll(troupe::context& ctx, PollParams::Reader params, PollResults::Builder) override {
    co_await ctx.sleep(std::chrono::milliseconds(params.getMillis()));
  }

  troupe::task<> behave(troupe::context&, BehaveParams::Reader params, BehaveResults::Builder) override {
    failing_ = params.getDeclines();
    co_return;
  }

 private:
  bool failing_ = false;
};

}  // namespace

int main(int argc, char** argv) {
  troupe::program_options options("Replica for the mixed workload benchmark.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<worker_service>({.runs_on = troupe::placement::thread});
  });
}
