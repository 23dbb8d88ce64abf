// A stranger's end of a link, in raw bytes, and a node under attack with a friend that goes on calling it.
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
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/wire/frame.hpp>

#include "api/lab.hpp"
#include "net/socket.hpp"
#include "net/tcp_transport_socket.hpp"
#include "net/tls.hpp"
#include "node/keyring_loader.hpp"
#include "security/credentials.hpp"
#include "security/keyring.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::test {

using bytes = std::vector<std::byte>;

/// Who strangers say they are.
inline wire::hello stranger() { return {.cluster = "lab", .from = {{12345}, {1}}, .name = "stranger"}; }

/// The ring of all nodes of this program, where it was started with a key: see CMakeLists.txt.
inline security::keyring common_keys() {
  security::keyring all;
  if (const auto* const key = std::getenv(key_variable))
    REQUIRE(all.install(security::key::parse(key).value()));
  return all;
}

/// Of a frame that claims so many words.
inline bytes header(std::uint32_t words) {
  bytes out(8);
  std::memcpy(out.data(), &words, 4);
  std::memcpy(out.data() + 4, &wire::frame_magic, 4);
  return out;
}

/// A TCP connection that speaks, or does not speak, the protocol: by TLS, where the nodes do.
class raw_peer {
 public:
  using status = net::io_result::status;

  explicit raw_peer(int connected)
      : tls_(common_keys()),
        fd_(connected),
        bytes_(std::make_unique<net::tcp_transport_socket>(connected,
                                                           net::tcp_transport_socket::state::connected)) {}
  /// `shows`: its certificate, instead of a key.
  explicit raw_peer(const endpoint& to, std::optional<security::credentials> shows = std::nullopt)
      : tls_(shows ? security::keyring() : common_keys(), std::move(shows)),
        fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const auto address = net::to_kernel(to);
    REQUIRE(::connect(fd_.get(), address.get(), address.size) == 0);
    ::fcntl(fd_.get(), F_SETFL, O_NONBLOCK);
    bytes_ = tls_.connect(fd_.get(), net::side::dialling, to);
    while (true) {
      const auto now = bytes_->establish();
      if (now.outcome == status::ok) return;
      REQUIRE(await(now.outcome));
    }
  }
  int fd() const { return fd_.get(); }

  bool send(const bytes& what) {
    std::size_t done = 0;
    while (done < what.size()) {
      const iovec rest{const_cast<std::byte*>(what.data()) + done, what.size() - done};
      const auto put = bytes_->write({&rest, 1});
      if (put.outcome != status::ok && !await(put.outcome)) return false;
      done += put.bytes;
    }
    return true;
  }
  void send(capnp::MessageBuilder& message) {
    bytes out;
    wire::append_frame(out, message);
    (void)send(out);
  }
  /// Anything that the codec can write.
  template <class What>
  void say(const What& what) {
    send(wire::control_frame_builder(what));
  }
  void hello() { say(stranger()); }
  /// Says hello, and hears the welcome.
  void introduce(const wire::hello& as = stranger()) {
    say(as);
    const auto answer = hear();
    REQUIRE(answer);
    REQUIRE(wire::read_welcome(*answer));
    splitter_.complete_handshake(as.features);
  }

  /// Ends the connection the hard way: RST, not FIN.
  void reset() {
    const linger at_once{1, 0};
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    fd_ = net::owned_fd();
  }
  /// The next frame; empty at the end of the connection or after 10 s.
  wire::frame receive() {
    while (frames_.empty()) {
      const auto got = read(splitter_.read_buffer());
      if (got == 0 || !splitter_.commit(got, frames_)) return {};
    }
    auto first = std::move(frames_.front());
    frames_.erase(frames_.begin());
    return first;
  }
  /// The same, read; null where there is none.
  wire::message_ptr hear() {
    auto frame = receive();
    if (frame.words.empty()) return nullptr;
    auto read = wire::open(std::move(frame), {});
    REQUIRE(read);
    return std::move(*read);
  }
  /// Whether there is a frame that has been read from the kernel already.
  bool holds_frames() const { return !frames_.empty(); }
  /// Reads until the other side closes; false if it does not.
  bool is_closed() {
    std::array<std::byte, 4096> ignored{};
    for (int i = 0; i < 100; ++i)
      if (read(ignored) == 0) return !is_silent_;
    return false;
  }

 private:
  /// Until the socket is as wanted; false at an end, and after 10 s.
  bool await(status wanted) {
    if (wanted != status::want_read && wanted != status::want_write) return false;
    pollfd watched{fd_.get(), static_cast<short>(wanted == status::want_read ? POLLIN : POLLOUT), 0};
    is_silent_ = ::poll(&watched, 1, 10'000) <= 0;
    return !is_silent_;
  }
  /// 0 at the end, and after 10 s.
  std::size_t read(std::span<std::byte> into) {
    while (true) {
      const auto got = bytes_->read(into);
      if (got.outcome == status::ok) return got.bytes;
      if (!await(got.outcome)) return 0;
    }
  }

  net::tls tls_;
  net::owned_fd fd_;
  std::unique_ptr<net::transport_socket> bytes_;
  bool is_silent_ = false;
  wire::frame_splitter splitter_{wire::frame_limits{}};
  std::vector<wire::frame> frames_;
};

/// A request to the fortress, whose parameters are still to be filled.
inline wire::idl::Request::Builder request_in(capnp::MessageBuilder& message, std::uint64_t attempt,
                                              std::uint16_t method) {
  auto request = message.initRoot<wire::idl::Frame>().initRequest();
  request.setAttemptId(attempt);
  request.setCallId(attempt);
  request.setInterfaceId(lab::BenchService::descriptor().id);
  request.setMethod(method);
  request.setRemainingMicros(20'000'000);
  request.setService("lab.Bench");
  return request;
}

/// A node under attack, and one that goes on calling it.
struct fortress {
  /// `key`: the friend's.
  explicit fortress(const std::function<void(node_options&)>& change = {}, const std::string& key = {}) {
    auto options = lab::options_of("fortress");
    if (change) change(options);
    server = std::make_unique<node>(options);
    lab::host_bench(*server, told);
    auto friends = lab::options_of("friend", {lab::address_of(*server)});
    friends.cluster_key = key;
    caller = std::make_unique<node>(friends);
    REQUIRE(lab::eventually([&] { return lab::servers_known(*caller, "lab.Bench") == 1; }));
    REQUIRE(works());
  }
  bool works() const {
    const auto reply = caller->client<lab::Bench>().echo("friend").wait();
    if (!reply) MESSAGE(reply.error().explain());
    return static_cast<bool>(reply);
  }
  std::uint64_t counter(const char* name) const {
    const auto reply = server->client<admin::Admin>().connections().to_node(server->self().node).wait();
    REQUIRE(reply);
    for (const auto each : reply->getCounters())
      if (each.getName() == name) return each.getValue();
    FAIL("no such counter");
    return 0;
  }
  std::uint64_t queued() const {
    const auto reply = server->client<admin::Admin>().connections().to_node(server->self().node).wait();
    REQUIRE(reply);
    std::uint64_t most = 0;
    for (const auto each : reply->getConnections())
      if (each.getDirection() == "in") most = std::max(most, each.getQueuedBytes());
    return most;
  }

  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  std::unique_ptr<node> server, caller;
};

}  // namespace troupe::test
