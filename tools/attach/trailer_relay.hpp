// Reads the trailer `endpoint-load-metrics-bin` on its way from the server, for the option --orca-trailers.
//
// gRPC's client library removes that trailer, and shows it only to its own load balancers. The client
// therefore connects to this relay, which copies the bytes of a plaintext connection unchanged, and looks at
// them as they pass.
#pragma once

#include <string>
#include <thread>

#include "core/server_status.hpp"
#include "net/socket.hpp"

namespace troupe::attach {

class trailer_relay {
 public:
  /// `server` is "HOST:PORT" or "unix:PATH". `status` gets the reports, and must outlive this object. Throws
  /// `std::system_error` if the relay cannot listen.
  trailer_relay(std::string server, shared_status& status);
  ~trailer_relay();

  /// Returns the address for gRPC. It accepts connections only from this process.
  const std::string& target() const { return target_; }

 private:
  class connection;

  void accept_connections();

  const std::string server_;
  shared_status& status_;
  net::owned_fd listener_;
  std::string target_;
  std::thread thread_;
};

}  // namespace troupe::attach
