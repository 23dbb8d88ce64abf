// Fixtures for wire-level tests. `raw_peer` is a connection on which a test can send arbitrary bytes.
// `server_fixture` is a node to send them to, with a well-behaved caller that verifies that the node still
// works.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "core/wire/forged_message.hpp"
#include "net/security/credentials.hpp"
#include "net/security/keyring.hpp"
#include "net/socket.hpp"
#include "net/tcp_transport_socket.hpp"
#include "net/tls.hpp"
#include "node/keyring_loader.hpp"
#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/frame.hpp"
#include "wire/hello.hpp"
#include "wire/message.hpp"

namespace troupe::test {

using bytes = std::vector<std::byte>;

/// Returns the opening handshake message (hello) that a `raw_peer` sends by default.
inline wire::hello default_hello() { return {.cluster = "lab", .from = {{12345}, {1}}, .name = "stranger"}; }

/// Returns a keyring with the cluster key from the environment variable TROUPE_CLUSTER_KEY, or an empty
/// keyring if the variable is not set. The nodes in this process use the same key. The CTest test
/// `node_private` sets the variable to rerun the wire-level tests over TLS.
inline security::keyring environment_keyring() {
  security::keyring keys;
  if (const auto* const key = std::getenv(cluster_key_variable))
    REQUIRE(keys.install(security::key::parse(key).value()));
  return keys;
}

/// Returns the header of a frame that claims to be `words` words long.
inline bytes frame_header(std::uint32_t words) {
  bytes encoded(8);
  std::memcpy(encoded.data(), &words, 4);
  std::memcpy(encoded.data() + 4, &wire::frame_magic, 4);
  return encoded;
}

/// A blocking TCP connection that can send both valid frames and arbitrary bytes. An outbound connection uses
/// TLS if it has a cluster key or a certificate.
class raw_peer {
 public:
  using status = net::io_result::status;

  explicit raw_peer(int connected_fd)
      : tls_(environment_keyring()),
        fd_(connected_fd),
        socket_(std::make_unique<net::tcp_transport_socket>(connected_fd,
                                                            net::tcp_transport_socket::state::connected)) {}
  /// Connects to `destination`. If `credentials` are given, they are used instead of the cluster key.
  explicit raw_peer(const endpoint& destination,
                    std::optional<security::credentials> credentials = std::nullopt)
      : tls_(credentials ? security::keyring() : environment_keyring(), std::move(credentials)),
        fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const auto address = net::to_socket_address(destination);
    REQUIRE(::connect(fd_.get(), address.get(), address.size) == 0);
    ::fcntl(fd_.get(), F_SETFL, O_NONBLOCK);
    socket_ = tls_.connect(fd_.get(), net::side::dialing, destination);
    while (true) {
      const auto progress = socket_->establish();
      if (progress.outcome == status::ok) return;
      REQUIRE(wait_for(progress.outcome));
    }
  }
  int fd() const { return fd_.get(); }

  bool send(const bytes& data) {
    std::size_t sent = 0;
    while (sent < data.size()) {
      const iovec rest{const_cast<std::byte*>(data.data()) + sent, data.size() - sent};
      const auto written = socket_->write({&rest, 1});
      if (written.outcome != status::ok && !wait_for(written.outcome)) return false;
      sent += written.bytes;
    }
    return true;
  }
  void send(const wire::outgoing_message& message) { (void)send(wire::test::serialize(message)); }
  /// Sends a handshake message or a control frame.
  template <class Fields>
  void send_control(const Fields& fields) {
    (void)send(wire::test::serialize_control(fields));
  }
  void send_hello() { send_control(default_hello()); }
  /// Performs the handshake by sending `greeting`. Fails the test unless the server accepts it.
  void handshake(const wire::hello& greeting = default_hello()) {
    send_control(greeting);
    const auto response = receive_message();
    REQUIRE(response);
    REQUIRE(wire::read_welcome(*response));
    splitter_.complete_handshake();
  }

  /// Aborts the connection with RST instead of FIN.
  void reset() {
    const linger no_linger{1, 0};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_LINGER, &no_linger, sizeof no_linger);
    fd_ = net::owned_fd();
  }
  /// Returns the next frame. Returns an empty frame if the connection closes or nothing arrives for 10 s.
  wire::frame receive() {
    while (frames_.empty()) {
      const auto received = read(splitter_.read_buffer());
      if (received == 0 || !splitter_.commit(received, frames_)) return {};
    }
    auto first = std::move(frames_.front());
    frames_.erase(frames_.begin());
    return first;
  }
  /// Like `receive`, but parses the frame. Returns null if there is no frame.
  wire::message_ptr receive_message() {
    auto frame = receive();
    if (frame.words.empty()) return nullptr;
    auto message = wire::open(std::move(frame), {});
    REQUIRE(message);
    return std::move(*message);
  }
  /// Returns true if a complete frame has already been read from the socket.
  bool has_buffered_frames() const { return !frames_.empty(); }
  /// Discards input until the other side closes the connection. Returns false if it stays open.
  bool is_closed() {
    std::array<std::byte, 4096> ignored{};
    for (int i = 0; i < 100; ++i)
      if (read(ignored) == 0) return !timed_out_;
    return false;
  }

 private:
  /// Waits until the socket is readable or writable, as `needed` specifies. Returns false after 10 s, or if
  /// `needed` indicates a closed or failed connection.
  bool wait_for(status needed) {
    if (needed != status::want_read && needed != status::want_write) return false;
    pollfd poll_entry{fd_.get(), static_cast<short>(needed == status::want_read ? POLLIN : POLLOUT), 0};
    timed_out_ = ::poll(&poll_entry, 1, 10'000) <= 0;
    return !timed_out_;
  }
  /// Returns the number of bytes read, or 0 if the connection closes or nothing arrives for 10 s.
  std::size_t read(std::span<std::byte> buffer) {
    while (true) {
      const auto received = socket_->read(buffer);
      if (received.outcome == status::ok) return received.bytes;
      if (!wait_for(received.outcome)) return 0;
    }
  }

  net::tls tls_;
  net::owned_fd fd_;
  std::unique_ptr<net::transport_socket> socket_;
  bool timed_out_ = false;
  wire::frame_splitter splitter_{wire::frame_limits{}};
  std::vector<wire::frame> frames_;
};

/// Returns a request for lab.Bench. The caller fills in the parameters.
inline wire::test::forged_request bench_request(std::uint64_t attempt, std::uint16_t method) {
  return wire::test::forged_request({"lab.Bench", lab::BenchService::descriptor().id, method}, attempt);
}

/// A server under test, and a well-behaved node that calls it.
struct server_fixture {
  /// `configure` edits the server's options. `caller_key` is the cluster key of the calling node.
  explicit server_fixture(const std::function<void(node_options&)>& configure = {},
                          const std::string& caller_key = {}) {
    auto options = lab::options_of("fortress");
    if (configure) configure(options);
    server = std::make_unique<node>(options);
    lab::host_bench(*server, bench_state);
    auto caller_options = lab::options_of("friend", {lab::address_of(*server)});
    caller_options.cluster_key = caller_key;
    caller = std::make_unique<node>(caller_options);
    REQUIRE(lab::eventually([&] { return lab::known_replica_count(*caller, "lab.Bench") == 1; }));
    REQUIRE(is_serving());
  }
  bool is_serving() const {
    const auto reply = caller->client<lab::Bench>().echo("friend").result().wait();
    if (!reply) MESSAGE(reply.error().explain());
    return static_cast<bool>(reply);
  }
  std::uint64_t counter(const char* name) const {
    const auto reply =
        server->client<admin::Admin>().connections().to_node(server->self().node).result().wait();
    REQUIRE(reply);
    for (const auto entry : reply->getCounters())
      if (entry.getName() == name) return entry.getValue();
    FAIL("no such counter");
    return 0;
  }
  std::uint64_t max_queued_bytes() const {
    const auto reply =
        server->client<admin::Admin>().connections().to_node(server->self().node).result().wait();
    REQUIRE(reply);
    std::uint64_t max_bytes = 0;
    for (const auto connection : reply->getConnections())
      if (connection.getDirection() == "in") max_bytes = std::max(max_bytes, connection.getQueuedBytes());
    return max_bytes;
  }

  std::shared_ptr<lab::bench_state> bench_state = std::make_shared<lab::bench_state>();
  std::unique_ptr<node> server, caller;
};

}  // namespace troupe::test
