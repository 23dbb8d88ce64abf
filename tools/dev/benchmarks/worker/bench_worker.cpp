// Replica for the goodput and mixed workload benchmarks.
#include <sys/prctl.h>

#include <troupe/troupe.hpp>

#include "work.hpp"
#include "worker.troupe.hpp"

namespace {

class worker_service final : public bench::WorkerService {
 public:
  troupe::task<> work(troupe::context& ctx, std::uint32_t micros) override {
    if (failing_) co_return ctx.fail(troupe::code::failed_precondition, "injected failure");
    bench::simulate_work(std::chrono::microseconds(micros));
  }

  troupe::task<> poll(troupe::context& ctx, std::uint32_t millis) override {
    co_await ctx.sleep(std::chrono::milliseconds(millis));
  }

  troupe::task<> behave(troupe::context&, bool declines) override {
    failing_ = declines;
    co_return;
  }

 private:
  bool failing_ = false;
};

}  // namespace

int main(int argc, char** argv) {
  // Reduce the timer slack to 1 ns. By default, the kernel may extend each sleep by 50 us.
  ::prctl(PR_SET_TIMERSLACK, 1);
  troupe::program_options options("Replica for the goodput and mixed workload benchmarks.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<worker_service>({.runs_on = troupe::placement::thread});
  });
}
