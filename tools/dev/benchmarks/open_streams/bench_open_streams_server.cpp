// Replica for the open streams benchmark.
#include <coroutine>

#include <troupe/troupe.hpp>

#include "open_streams.troupe.hpp"

namespace {

using namespace std::chrono_literals;

const troupe::byte_vector small_item(1), large_item(1000);

class source_service final : public bench::SourceService {
 public:
  troupe::task<> watch(troupe::context& ctx, bool floods, bool sleeps,
                       troupe::sink<troupe::byte_vector> items) override {
    co_await items.send(small_item);
    // NOLINTBEGIN(bugprone-infinite-loop): the loops end when the stream is cancelled
    while (floods) co_await items.send(large_item);
    while (sleeps) co_await ctx.sleep(1h);
    // NOLINTEND(bugprone-infinite-loop)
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
