// The node program of bench_membership.py. It hosts one service. After SIGUSR1, it also calls another service
// at a fixed rate, and prints the outcome of each call.
#include <chrono>
#include <csignal>
#include <cstdio>
#include <string>
#include <thread>

#include <troupe/troupe.hpp>

#include "hello.troupe.hpp"

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

class greeter final : public hello::GreeterService {
 public:
  troupe::task<GreetResults> greet(troupe::context& ctx, std::string name) override {
    co_return {.greeting = "Hello, " + name + "!", .from = ctx.node_name()};
  }
};

[[noreturn]] void call_forever(const troupe::client<hello::Greeter>& stub, troupe::duration interval) {
  for (auto due = steady_clock::now();; due += interval) {
    std::this_thread::sleep_until(due);
    stub.greet("Ann").timeout(2s).then([due](const auto& reply) {
      const std::chrono::duration<double, std::milli> latency = steady_clock::now() - due;
      if (reply)
        std::fprintf(stderr, "call served by %s in %.3f ms\n", reply->from.c_str(), latency.count());
      else
        std::fprintf(stderr, "call failed: %s\n", reply.error().message.c_str());
    });
  }
}

}  // namespace

int main(int argc, char** argv) {
  // Every thread inherits this mask, so only `sigwait` receives the signal.
  sigset_t start_signal;
  sigemptyset(&start_signal);
  sigaddset(&start_signal, SIGUSR1);
  pthread_sigmask(SIG_BLOCK, &start_signal, nullptr);

  troupe::service_config hosted;
  std::string callee;
  troupe::duration interval{};
  troupe::program_options options("A node of the membership benchmark.");
  options.add_required("hosts", hosted.name, "The name of the service to host.");
  options.add_required("calls", callee, "The name of the service to call.");
  options.add_required("interval", interval, "The time between two calls.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    node.host<greeter>(hosted);
    std::thread([start_signal, interval, stub = node.client<hello::Greeter>(callee)] {
      int received = 0;
      sigwait(&start_signal, &received);
      call_forever(stub, interval);
    }).detach();
  });
}
