// Replica for the open streams benchmark.
#include <array>
#include <coroutine>
#include <cstddef>

#include <troupe/troupe.hpp>

#include "open_streams.troupe.hpp"

namespace {

using namespace std::chrono_literals;

constexpr std::array<kj::byte, 1000> large_item{};

class source_service final : public bench::SourceService {
 public:
  troupe::task<> watch(troupe::context& ctx, WatchParams::Reader params, WatchResults::Builder,
                       troupe::sink<capnp::Data> items) override {
    const auto send = [&](std::size_t size) {
      return items.send(capnp::Data::Reader(large_item.data(), size));
    };
    co_await send(1);
    while (params.getFloods()) co_await send(large_item.size());
    while (params.getSleeps()) co_await ctx.sleep(1h);
    co_await std::suspend_always{};
  }
};

}  // namespace

int main(int argc, char** argv) {
  troupe::program_options options("Replica for the open streams benchmark.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<source_service>({.runs_on = troupe::placement::event_loop});
  });
}
