// A replica for the benchmark of mixed calls.
#include <thread>

#include <troupe/troupe.hpp>

#include "mixed.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

class worker_service final : public bench::WorkerService {
 public:
  troupe::task<> work(troupe::context& ctx, WorkParams::Reader params, WorkResults::Builder) override {
    if (declines_) co_return ctx.fail(troupe::code::failed_precondition, "declining on purpose");
    // The end of it is waited for awake: a sleep lasts some tenths of a millisecond longer than it should.
    constexpr troupe::duration awake = std::chrono::microseconds(300);
    const troupe::duration takes = std::chrono::microseconds(params.getMicros());
    const auto end = troupe::runtime::now() + takes;
    if (takes > awake) std::this_thread::sleep_for(takes - awake);
    while (troupe::runtime::now() < end) continue;
    co_return;
  }

  troupe::task<> poll(troupe::context& ctx, PollParams::Reader params, PollResults::Builder) override {
    co_await ctx.sleep(std::chrono::milliseconds(params.getMillis()));
  }

  troupe::task<> behave(troupe::context&, BehaveParams::Reader params, BehaveResults::Builder) override {
    declines_ = params.getDeclines();
    co_return;
  }

 private:
  bool declines_ = false;
};

}  // namespace

int main(int argc, char** argv) {
  troupe::program_options own("A replica for the benchmark of mixed calls.");
  return troupe::run(argc, argv, own, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<worker_service>({.runs_on = troupe::placement::thread});
  });
}
