// Replica for the goodput benchmark. It serves one request at a time, with a fixed service time.
//
//   bench_goodput_server --service-time 10ms [node options]
#include <sys/prctl.h>

#include <troupe/troupe.hpp>

#include "goodput.troupe.hpp"
#include "work.hpp"

namespace {

class busy_service final : public bench::BusyService {
 public:
  explicit busy_service(troupe::duration service_time) : service_time_(service_time) {}

  troupe::task<> work(troupe::context&, WorkParams::Reader, WorkResults::Builder) override {
    bench::simulate_work(service_time_);
    co_return;
  }

 private:
  troupe::duration service_time_;
};

}  // namespace

int main(int argc, char** argv) {
  // Reduce the timer slack to 1 ns. By default, the kernel may extend each sleep by 50 us.
  ::prctl(PR_SET_TIMERSLACK, 1);
  troupe::duration service_time = std::chrono::milliseconds(10);
  troupe::program_options options("Replica for the goodput benchmark.");
  options.add("service_time", service_time, "Time spent on each request.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [&](troupe::node& node) {
    node.host<busy_service>({.runs_on = troupe::placement::pool}, service_time);
  });
}
