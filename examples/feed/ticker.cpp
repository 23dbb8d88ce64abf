// A streaming service. A tick's number is the current time in tenths of a second, and its price depends only
// on the symbol and that number. Any replica can therefore resume a stream that another replica started.
#include <chrono>
#include <cmath>

#include <troupe/troupe.hpp>

#include "feed.troupe.hpp"

namespace {

using namespace std::chrono_literals;

std::uint64_t current_tick() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / 100ms);
}

double price(capnp::Text::Reader symbol, std::uint64_t tick_number) {
  const auto phase = static_cast<double>(troupe::affinity_of(symbol) % 1000);
  return 100 + 10 * std::sin(phase + static_cast<double>(tick_number) / 50);
}

class ticker final : public feed::TickerService {
 public:
  explicit ticker(std::string node) : node_(std::move(node)) {}

  troupe::task<> watch(troupe::context& ctx, WatchParams::Reader params, WatchResults::Builder,
                       troupe::sink<feed::Tick> ticks) override {
    for (auto last = params.getAfter() > 0 ? params.getAfter() : current_tick() - 1;;) {
      while (last < current_tick()) {
        ++last;
        // If the client has stopped reading, `send` ends this handler.
        co_await ticks.send([&](feed::Tick::Builder tick) {
          tick.setNumber(last);
          tick.setPrice(price(params.getSymbol(), last));
          tick.setFrom(node_);
        });
      }
      co_await ctx.sleep(10ms);
    }
  }

  troupe::task<> appraise(troupe::context&, AppraiseParams::Reader params, AppraiseResults::Builder results,
                          troupe::source<feed::Lot> lots) override {
    // If the client has gone away, `next` ends this handler.
    while (const auto lot = co_await lots.next()) {
      results.setLots(results.getLots() + 1);
      results.setValue(results.getValue() + lot->getSize() * price(params.getSymbol(), current_tick()));
    }
  }

 private:
  std::string node_;
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<ticker>({}, node.name()); });
}
