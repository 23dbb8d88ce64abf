// A replica of the services in shelf.capnp, and of topics. It prints its address when it has started.
#include <cstdint>
#include <cstdio>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "shelf.troupe.hpp"

namespace {

class shelf_service final : public shelf::ShelfService {
 public:
  troupe::task<shelf::Item> echo(troupe::context&, shelf::Item item) override { co_return item; }
  troupe::task<shelf::Item> copy(troupe::context&, shelf::Item item) override { co_return item; }
  troupe::task<TraceResults> trace(troupe::context& ctx) override {
    co_return {.id = ctx.trace().id(), .state = std::string(ctx.metadata("tracestate"))};
  }
};

class counter final : public shelf::CounterService {
 public:
  troupe::task<std::int64_t> add(troupe::context&, std::int64_t amount) override {
    co_return state_.edit()->total += amount;
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    const auto store = troupe::open_store("memory");
    node.host<shelf_service>();
    troupe::host_virtual<counter>(node, store);
    troupe::host_topics<shelf::Item>(node, store);
    std::printf("%s\n", to_string(node.address()).c_str());
    std::fflush(stdout);
  });
}
