// Node for `tools/dev/bench dashboard`. The services form a tree in which each one calls up to three others.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "tree.troupe.hpp"

namespace {

using tree_client = troupe::client<bench::Tree>;

std::string service_name(int number) { return "bench.Service" + std::to_string(number); }

class tree_service final : public bench::TreeService {
 public:
  explicit tree_service(std::vector<tree_client> children) : children_(std::move(children)) {}

  troupe::task<> get(troupe::context& ctx) override {
    for (const auto& child : children_) (void)co_await child.get(ctx).result();
  }
  troupe::task<> list(troupe::context& ctx) override {
    for (const auto& child : children_) (void)co_await child.list(ctx).result();
  }
  troupe::task<> search(troupe::context& ctx) override {
    for (const auto& child : children_) (void)co_await child.search(ctx).result();
  }

 private:
  std::vector<tree_client> children_;
};

}  // namespace

int main(int argc, char** argv) {
  int first = 0, hosted = 1, count = 1;
  troupe::program_options options("Run one replica each of some services in a tree of services.");
  options
      .add("first", first, troupe::between(0, 999), "The number of the first hosted service. The root is 0.")
      .add("hosted", hosted, troupe::between(1, 1000), "The number of services that this node hosts.")
      .add("count", count, troupe::between(1, 1000), "The number of services in the tree.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    for (int number = first; number < std::min(first + hosted, count); ++number) {
      std::vector<tree_client> children;
      for (int child = 3 * number + 1; child <= 3 * number + 3 && child < count; ++child)
        children.push_back(node.client<bench::Tree>(service_name(child)));
      troupe::service_config config{.runs_on = troupe::placement::event_loop};
      config.name = service_name(number);
      node.host<tree_service>(config, children);
    }
  });
}
