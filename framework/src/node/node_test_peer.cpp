#include "node/node_test_peer.hpp"

#include <utility>

#include "node/ask_actor.hpp"
#include "node/node_impl.hpp"

namespace troupe {

void node_test_peer::kill() const { impl_.stop(node_impl::stop_mode::abrupt); }

void node_test_peer::join(std::vector<std::string> seeds) const { impl_.gossip().join(std::move(seeds)); }

result<void> node_test_peer::check_started() const { return impl_.health.check_started(); }

net::event_loop& node_test_peer::loop() const { return impl_.shared->engine.loop(); }

void node_test_peer::await_loop() const {
  wait_for_actor([this](auto on_done) { loop().post(std::move(on_done)); });
}

std::shared_ptr<router::channel> node_test_peer::channel() const { return impl_.port; }

}  // namespace troupe
