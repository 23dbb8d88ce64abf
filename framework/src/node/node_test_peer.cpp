#include "node/node_test_peer.hpp"

#include <utility>

#include "node/ask_actor.hpp"
#include "node/node_impl.hpp"

namespace troupe {

bool node_test_peer::has_stopped() const { return impl_.stopped(); }

void node_test_peer::kill() const { impl_.stop(node_impl::stop_mode::abrupt); }

void node_test_peer::join(std::vector<std::string> seeds) const { impl_.gossip().join(std::move(seeds)); }

result<void> node_test_peer::check_started() const { return impl_.health.check_started(); }

runtime::actor_runtime& node_test_peer::engine() const { return impl_.shared->engine; }

void node_test_peer::await_loops() const {
  for (std::size_t i = 0; i < engine().loop_count(); ++i)
    wait_for_actor([&](auto on_done) { engine().loop(i).post(std::move(on_done)); });
}

std::shared_ptr<router::channel> node_test_peer::channel() const { return impl_.port; }

}  // namespace troupe
