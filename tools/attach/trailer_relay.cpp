#include "trailer_relay.hpp"

#include <array>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <functional>
#include <list>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/un.h>
#include <unistd.h>

#include "actors/blocking.hpp"
#include "actors/clock.hpp"
#include "base/os/thread.hpp"
#include "core/header_scanner.hpp"

namespace troupe::attach {

namespace {

/// Returns a blocking socket, or an invalid one if the server cannot be reached.
net::owned_fd connect_to_server(const std::string& server) {
  if (server.starts_with("unix:")) {
    sockaddr_un address{.sun_family = AF_UNIX};
    server.copy(address.sun_path, sizeof address.sun_path - 1, server.find(':') + 1);
    net::owned_fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      return net::owned_fd();
    ::fcntl(socket.get(), F_SETFL, 0);
    return socket;
  }
  const auto addresses = net::resolve(server);
  for (const auto& address : addresses ? *addresses : std::vector<endpoint>()) {
    auto socket = net::begin_connect(address);
    pollfd writable{socket ? socket->get() : -1, POLLOUT, 0};
    if (!socket || ::poll(&writable, 1, 2'000) != 1 || net::take_socket_error(writable.fd) != 0) continue;
    const int enabled = 1;
    ::setsockopt(writable.fd, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
    ::fcntl(writable.fd, F_SETFL, 0);
    return *std::move(socket);
  }
  return net::owned_fd();
}

/// Copies one direction of a connection until it ends, and shows the bytes to `inspect`.
void copy_bytes(int source, int destination, const std::function<void(std::string_view)>& inspect) {
  std::array<char, 64u << 10> buffer;
  for (ssize_t received = 0;
       (received = TEMP_FAILURE_RETRY(::recv(source, buffer.data(), buffer.size(), 0))) > 0;) {
    std::string_view bytes(buffer.data(), static_cast<std::size_t>(received));
    inspect(bytes);
    for (ssize_t sent = 0;
         !bytes.empty() &&
         (sent = TEMP_FAILURE_RETRY(::send(destination, bytes.data(), bytes.size(), MSG_NOSIGNAL))) > 0;)
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    if (!bytes.empty()) break;
  }
  ::shutdown(source, SHUT_RD);
  ::shutdown(destination, SHUT_WR);
}

}  // namespace

class trailer_relay::connection {
 public:
  connection(net::owned_fd client, net::owned_fd server, shared_status& status)
      : client_(std::move(client)), server_(std::move(server)) {
    requests_ = os::start_thread(
        "relay thread", [this] { copy_bytes(client_.get(), server_.get(), [](std::string_view) {}); });
    responses_ = os::start_thread("relay thread", [this, &status] {
      header_scanner scanner(orca_binary_header);
      copy_bytes(server_.get(), client_.get(), [&](std::string_view bytes) {
        for (const auto& value : scanner.scan(bytes))
          status.report_load(parse_orca_base64(value), runtime::now());
      });
      has_ended_ = true;
    });
  }
  ~connection() {
    for (const int socket : {client_.get(), server_.get()}) ::shutdown(socket, SHUT_RDWR);
    requests_.join();
    responses_.join();
  }

  bool has_ended() const { return has_ended_; }

 private:
  net::owned_fd client_, server_;
  std::atomic<bool> has_ended_{false};
  std::thread requests_, responses_;
};

trailer_relay::trailer_relay(std::string server, shared_status& status)
    : server_(std::move(server)),
      status_(status),
      listener_(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_un address{.sun_family = AF_UNIX};
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  // Without a path, Linux picks an unused name in the abstract namespace.
  if (::bind(listener_.get(), generic, sizeof(sa_family_t)) != 0 ||
      ::listen(listener_.get(), SOMAXCONN) != 0 || ::getsockname(listener_.get(), generic, &size) != 0)
    throw std::system_error(errno, std::generic_category(), "cannot open the socket for --orca-trailers");
  target_ = "unix-abstract:" + std::string(address.sun_path + 1, size - offsetof(sockaddr_un, sun_path) - 1);
  thread_ = os::start_thread("relay thread", [this] { accept_connections(); });
}

trailer_relay::~trailer_relay() {
  ::shutdown(listener_.get(), SHUT_RDWR);  // makes accept fail with EINVAL
  thread_.join();
}

void trailer_relay::accept_connections() {
  for (std::list<connection> connections;;) {
    net::owned_fd client(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (client.get() < 0 && errno == EINVAL) return;
    if (client.get() < 0) runtime::sleep_for(10ms);  // The process may have run out of file descriptors.
    connections.remove_if(std::mem_fn(&connection::has_ended));
    ucred peer{};
    socklen_t size = sizeof peer;
    if (::getsockopt(client.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.pid != ::getpid())
      continue;
    if (auto server = connect_to_server(server_); server.get() >= 0)
      connections.emplace_back(std::move(client), std::move(server), status_);
  }
}

}  // namespace troupe::attach
