// A streaming service. A tick's number is the current time in tenths of a second, and its price depends only
// on the symbol and that number. Any replica can therefore resume a stream that another replica started.
#include <chrono>
#include <cmath>
#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>

#include "feed.troupe.hpp"

namespace {

using namespace std::chrono_literals;

std::uint64_t current_tick() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / 100ms);
}

double price(const std::string& symbol, std::uint64_t tick_number) {
  const auto phase = static_cast<double>(troupe::affinity_of(symbol) % 1000);
  return 100 + 10 * std::sin(phase + static_cast<double>(tick_number) / 50);
}

class ticker final : public feed::TickerService {
 public:
  troupe::task<> watch(troupe::context& ctx, std::string symbol, std::uint64_t after,
                       troupe::sink<feed::Tick> ticks) override {
    for (auto number = after > 0 ? after + 1 : current_tick();; ++number) {
      while (number > current_tick()) co_await ctx.sleep(10ms);
      // `send` ends this handler if the client has stopped reading.
      co_await ticks.send({.number = number, .price = price(symbol, number), .from = ctx.node_name()});
    }
  }

  troupe::task<AppraiseResults> appraise(troupe::context&, std::string symbol,
                                         troupe::source<feed::Lot> lots) override {
    AppraiseResults total;
    while (const auto lot = co_await lots.next()) {  // ends this handler if the client has gone away
      ++total.lots;
      total.value += lot->size * price(symbol, current_tick());
    }
    co_return total;
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<ticker>(); });
}
