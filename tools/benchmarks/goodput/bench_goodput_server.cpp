// A replica for the benchmark of goodput: one request at a time, each as long as it is told.
//
//   bench_goodput_server --service-time 10ms [--runs-on pool] [node options]
#include <sys/prctl.h>

#include <troupe/troupe.hpp>

#include "goodput.troupe.hpp"
#include "work.hpp"

namespace {

class busy_service final : public bench::BusyService {
 public:
  explicit busy_service(troupe::duration takes) : takes_(takes) {}

  troupe::task<> work(troupe::context&, WorkParams::Reader, WorkResults::Builder) override {
    bench::work_for(takes_);
    co_return;
  }

 private:
  troupe::duration takes_;
};

}  // namespace

int main(int argc, char** argv) {
  ::prctl(PR_SET_TIMERSLACK, 1);  // ns, of all threads: the kernel would add 50 us to each sleep
  troupe::duration takes = std::chrono::milliseconds(10);
  troupe::program_options own("A replica for the benchmark of goodput.");
  own.add("service_time", takes, "How long it works on a request.");
  return troupe::run(argc, argv, own, {.log = {.level = "error"}}, [&](troupe::node& node) {
    node.host<busy_service>({.runs_on = troupe::placement::pool}, takes);
  });
}
