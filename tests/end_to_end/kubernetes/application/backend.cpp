// The services of the Kubernetes test: virtual actors if --store is set, and a stateless service otherwise.
#include <chrono>
#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "backend.troupe.hpp"

namespace {

using namespace std::chrono_literals;

class shop final : public api::ShopService {
 public:
  troupe::task<std::uint32_t> charge(troupe::context& ctx, std::uint32_t cents) override {
    co_await ctx.sleep(100ms);
    co_return cents;
  }

  troupe::task<> browse(troupe::context& ctx, std::uint32_t millis) override {
    co_await ctx.sleep(millis * 1ms);
  }

  troupe::task<> watch(troupe::context& ctx, std::uint32_t after, troupe::sink<api::Tick> ticks) override {
    for (auto number = after + 1;; ++number) {
      co_await ticks.send({.number = number});
      co_await ctx.sleep(100ms);
    }
  }
};

class counter final : public api::CounterService {
 public:
  troupe::task<std::uint32_t> increment(troupe::context&) override {
    state_.edit()->count += 1;
    co_return state_->count;
  }

  troupe::task<std::uint32_t> get(troupe::context&) override { co_return state_->count; }
};

class memory final : public api::MemoryService {
 public:
  troupe::task<> exhaust(troupe::context&) override {
    ballast_.assign(1 << 30, 'x');
    co_return;
  }

 private:
  std::string ballast_;
};

}  // namespace

int main(int argc, char** argv) {
  std::string store;
  troupe::program_options options("Host the services of the Kubernetes test.");
  options.add("store", store, "The URL of the actor store.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    node.host<memory>();
    if (store.empty())
      node.host<shop>();
    else
      troupe::host_virtual<counter>(node, troupe::open_store(store));
  });
}
