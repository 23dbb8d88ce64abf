#include <utility>

#include <troupe/node/ask_actor.hpp>
#include <troupe/node/backstage.hpp>
#include <troupe/node/body.hpp>

namespace troupe {

void backstage::kill() const { of_.stop(node::body::ends::abruptly); }

void backstage::join(std::vector<std::string> seeds) const { of_.gossip().join(std::move(seeds)); }

transport::event_loop& backstage::loop() const { return of_.shared->engine.loop(); }

void backstage::await_loop() const {
  wait_for_actor([this](auto done) { loop().post(std::move(done)); });
}

calling::call_port& backstage::port() const { return *of_.port; }

}  // namespace troupe
