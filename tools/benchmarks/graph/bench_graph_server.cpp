// A replica of one service of the benchmark's graph.
//
//   bench_graph_server --service-name bench.Cart --service-time 500us --downstream "bench.Stock bench.Stock"
//   [node options]
//
// Without --service-name it is the one that users ask.
#include <sstream>
#include <string>
#include <vector>

#include <sys/prctl.h>

#include <troupe/troupe.hpp>

#include "../goodput/work.hpp"
#include "graph.troupe.hpp"

namespace {

using callee = troupe::client<bench::Part>;

/// What a handler does: its work in equal parts, before, between and after what it asks for.
troupe::task<> work(troupe::context& ctx, troupe::duration takes, const std::vector<callee>& asks) {
  const auto turn = takes / static_cast<int>(asks.size() + 1);
  bench::work_for(turn);
  for (const auto& each : asks) {
    const auto answer = co_await each.serve(ctx);
    if (!answer) co_return ctx.fail(answer.error());
    bench::work_for(turn);
  }
}

class part_service final : public bench::PartService {
 public:
  part_service(troupe::duration takes, std::vector<callee> asks) : takes_(takes), asks_(std::move(asks)) {}

  troupe::task<> serve(troupe::context& ctx, ServeParams::Reader, ServeResults::Builder) override {
    co_await work(ctx, takes_, asks_);
  }

 private:
  troupe::duration takes_;
  std::vector<callee> asks_;
};

class front_service final : public bench::FrontService {
 public:
  front_service(troupe::duration takes, callee search, callee cart, callee payment)
      : takes_(takes), browse_{std::move(search)}, buy_{std::move(cart), std::move(payment)} {}

  troupe::task<> browse(troupe::context& ctx, BrowseParams::Reader, BrowseResults::Builder) override {
    co_await work(ctx, takes_, browse_);
  }
  troupe::task<> buy(troupe::context& ctx, BuyParams::Reader, BuyResults::Builder) override {
    co_await work(ctx, takes_, buy_);
  }

 private:
  troupe::duration takes_;
  std::vector<callee> browse_, buy_;
};

}  // namespace

int main(int argc, char** argv) {
  ::prctl(PR_SET_TIMERSLACK, 1);  // ns, of all threads: the kernel would add 50 us to each sleep
  std::string part, asks;
  troupe::duration takes = std::chrono::microseconds(200);
  troupe::program_options own("A replica for the benchmark of graphs.");
  own.add("service_name", part, "The service's name.");
  own.add("service_time", takes, "How long it works on a request.");
  own.add("downstream", asks, "The services that it asks, with blanks between.");
  return troupe::run(argc, argv, own, {.log = {.level = "error"}}, [&](troupe::node& node) {
    const auto to = [&](const std::string& name) { return node.client<bench::Part>(name); };
    if (part.empty()) {
      node.host<front_service>({}, takes, to("bench.Search"), to("bench.Cart"), to("bench.Payment"));
      return;
    }
    std::vector<callee> all;
    std::istringstream names(asks);
    for (std::string name; names >> name;) all.push_back(to(name));
    node.host<part_service>({.name = part}, takes, std::move(all));
  });
}
