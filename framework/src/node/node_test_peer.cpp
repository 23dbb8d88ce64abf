#include "node/node_test_peer.hpp"

#include <utility>

#include "node/ask_actor.hpp"
#include "node/node_impl.hpp"

namespace troupe {

void node_test_peer::kill() const { of_.stop(node_impl::ends::abruptly); }

void node_test_peer::join(std::vector<std::string> seeds) const { of_.gossip().join(std::move(seeds)); }

net::event_loop& node_test_peer::loop() const { return of_.shared->engine.loop(); }

void node_test_peer::await_loop() const {
  wait_for_actor([this](auto done) { loop().post(std::move(done)); });
}

router::channel& node_test_peer::port() const { return *of_.port; }

}  // namespace troupe
