// A node's door for whoever speaks no Troupe: HTTP and Cap'n Proto RPC, on a thread of its own with KJ's
// event loop. It calls as any client of the node does, so routing, retries and deadlines are the same; it
// knows services by what nodes say of them, and no generated code.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <thread>
#include <vector>

#include <kj/async.h>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/time.hpp>
#include <troupe/gateway/interface/options.hpp>

#include "gateway/interface/gateway_handle.hpp"
#include "gateway/interface/route_set.hpp"
#include "gateway/node_interface.hpp"
#include "net/socket.hpp"

namespace troupe::gateway {

class server final : public gateway_handle {
 public:
  /// Answers from now on. Throws std::runtime_error where the system has no thread or descriptor for it.
  server(std::vector<listening_port> at, options how, node_interface by);
  server(const server&) = delete;
  server& operator=(const server&) = delete;
  ~server() override;

  const endpoint* address_of(route_set what) const override {
    const auto found = addresses_.find(what);
    return found == addresses_.end() ? nullptr : &found->second;
  }
  void drain(duration limit) override;
  void stop(duration limit) override;

 private:
  using stop_signal = kj::Own<kj::CrossThreadPromiseFulfiller<void>>;

  /// Calls `ready` once the ports are served.
  void run(std::vector<listening_port> at, const std::function<void()>& ready);

  const options how_;
  const node_interface node_;
  std::map<route_set, endpoint> addresses_;
  stop_signal drain_, stop_;
  std::promise<void> drained_;
  std::atomic<duration> patience_{duration{0}};
  std::thread thread_;
};

}  // namespace troupe::gateway
