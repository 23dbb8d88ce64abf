// Replica of one service in the call graph benchmark.
//
//   bench_graph_server --service-name bench.Cart --service-time 500us
//       --downstream "bench.Stock bench.Stock" [node options]
//
// Without `--service-name`, it hosts the front service, which users call.
#include <sstream>
#include <string>
#include <vector>

#include <sys/prctl.h>

#include <troupe/troupe.hpp>

#include "graph.troupe.hpp"
#include "work.hpp"

namespace {

using callee = troupe::client<bench::Part>;

/// Handles one request by calling the `downstream` services in sequence. Simulates `service_time` of work,
/// split evenly before, between and after those calls.
troupe::task<> handle_request(troupe::context& ctx, troupe::duration service_time,
                              const std::vector<callee>& downstream) {
  const auto work_slice = service_time / static_cast<int>(downstream.size() + 1);
  bench::simulate_work(work_slice);
  for (const auto& dependency : downstream) {
    co_await dependency.serve(ctx);
    bench::simulate_work(work_slice);
  }
}

class part_service final : public bench::PartService {
 public:
  part_service(troupe::duration service_time, std::vector<callee> downstream)
      : service_time_(service_time), downstream_(std::move(downstream)) {}

  troupe::task<> serve(troupe::context& ctx) override {
    co_await handle_request(ctx, service_time_, downstream_);
  }

 private:
  troupe::duration service_time_;
  std::vector<callee> downstream_;
};

class front_service final : public bench::FrontService {
 public:
  front_service(troupe::duration service_time, callee search, callee cart, callee payment)
      : service_time_(service_time), browse_{std::move(search)}, buy_{std::move(cart), std::move(payment)} {}

  troupe::task<> browse(troupe::context& ctx) override {
    co_await handle_request(ctx, service_time_, browse_);
  }
  troupe::task<> buy(troupe::context& ctx) override { co_await handle_request(ctx, service_time_, buy_); }

 private:
  troupe::duration service_time_;
  std::vector<callee> browse_, buy_;
};

}  // namespace

int main(int argc, char** argv) {
  // Reduce the timer slack to 1 ns. By default, the kernel may extend each sleep by 50 us.
  ::prctl(PR_SET_TIMERSLACK, 1);
  std::string service_name, downstream_names;
  troupe::duration service_time = std::chrono::microseconds(200);
  troupe::program_options options("Replica for the call graph benchmark.");
  options.add(
      "service_name", service_name,
      "Name of the service to host. If empty, the front service (the graph's entry point) is hosted.");
  options.add("service_time", service_time, "Time spent on each request, excluding downstream calls.");
  options.add("downstream", downstream_names,
              "Space-separated names of the services to call for each request.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [&](troupe::node& node) {
    const auto make_client = [&](const std::string& name) { return node.client<bench::Part>(name); };
    if (service_name.empty()) {
      node.host<front_service>({}, service_time, make_client("bench.Search"), make_client("bench.Cart"),
                               make_client("bench.Payment"));
      return;
    }
    std::vector<callee> downstream;
    std::istringstream names(downstream_names);
    for (std::string name; names >> name;) downstream.push_back(make_client(name));
    node.host<part_service>({.name = service_name}, service_time, std::move(downstream));
  });
}
