// Server for `bench_actors`. It hosts the same `get` method in three services: an ordinary service, stateless
// virtual actors, and virtual actors with persistent state. It also hosts topics.
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "actors.troupe.hpp"
#include "components/virtual_actors/cell.hpp"

namespace {

/// `Key` is empty for a virtual actor, whose handlers do not receive the key.
template <class Base, class... Key>
class constant_service final : public Base {
 public:
  troupe::task<typename Base::GetResults> get(troupe::context&, Key...) override {
    co_return {.value = 1, .node = "keeper-1"};
  }
};

}  // namespace

int main(int argc, char** argv) {
  std::string store_uri;
  bool on_event_loop = false;
  troupe::program_options options;
  options.add_required("store", store_uri, "SQLite file or PostgreSQL URI where actor state is stored.");
  options.add("event_loop", on_event_loop, "Run the services on the event loop instead of the thread pool.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    troupe::service_config config;
    if (on_event_loop) config.runs_on = troupe::placement::event_loop;
    const auto store = troupe::open_store(store_uri);
    node.host<constant_service<bench::OrdinaryService, std::int64_t>>(config);
    troupe::host_virtual<constant_service<bench::StatelessService>>(node, config, store);
    troupe::host_virtual<troupe::test::cell>(node, config, store, node.name());
    troupe::host_topics(node, store);
  });
}
