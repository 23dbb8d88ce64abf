// The gateway server, which lets clients without a Troupe library call services over HTTP or Cap'n Proto RPC.
// It runs a KJ event loop on a dedicated thread.
//
// The gateway sends calls through its node like any other client, so load balancing, retries and deadlines
// work the same way. It fetches service schemas from the replicas at run time, and needs no generated code.
// See framework/docs/guides/http-gateway.md.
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
  /// Starts the gateway's thread, and returns once the ports are being served. Throws `std::runtime_error` if
  /// a configured file is invalid, or if no thread or file descriptor is available.
  server(std::vector<listening_port> ports, options config, node_interface node);
  server(const server&) = delete;
  server& operator=(const server&) = delete;
  ~server() override;

  const endpoint* address_of(route_set routes) const override {
    const auto found = addresses_.find(routes);
    return found == addresses_.end() ? nullptr : &found->second;
  }
  void drain(duration timeout) override;
  void stop(duration timeout) override;

 private:
  using signal_fulfiller = kj::Own<kj::CrossThreadPromiseFulfiller<void>>;

  /// The body of the gateway's thread. Calls `on_ready` once the ports are being served.
  void run(std::vector<listening_port> ports, const std::function<void()>& on_ready);

  const options config_;
  const node_interface node_;
  std::map<route_set, endpoint> addresses_;
  signal_fulfiller drain_signal_, stop_signal_;
  std::promise<void> drained_;
  std::atomic<duration> stop_timeout_{duration{0}};
  std::thread thread_;
};

}  // namespace troupe::gateway
