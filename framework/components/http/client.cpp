#include "http/client.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <optional>
#include <span>
#include <string>

#include <poll.h>
#include <sys/uio.h>

#include "base/os/thread.hpp"
#include "net/clock.hpp"
#include "net/tcp_transport_socket.hpp"

namespace troupe::http {

namespace {

using transfer_status = net::io_result::status;

constexpr duration stop_check_interval = 20ms;

/// A connection whose functions block until they succeed, the deadline passes, or a stop is requested.
class blocking_connection {
 public:
  blocking_connection(time_point deadline, std::stop_token stop)
      : deadline_(deadline), stop_(std::move(stop)) {}

  /// A DNS lookup cannot be interrupted, so it runs on a thread that may outlive the request.
  result<std::vector<endpoint>> resolve(client::resolver lookup, const std::string& host_and_port) const {
    if (const auto address = parse_endpoint(host_and_port)) return std::vector{*address};
    std::packaged_task job([lookup, host_and_port] { return lookup(host_and_port); });
    auto addresses = job.get_future();
    try {
      os::start_thread("DNS resolver thread", std::move(job)).detach();
    } catch (const os::thread_error& failure) {
      return error{code::resource_exhausted, failure.what()};
    }
    while (addresses.wait_for(stop_check_interval) != std::future_status::ready) {
      if (stop_.stop_requested()) return error{code::cancelled, "the request was cancelled"};
      if (net::now() >= deadline_)
        return error{code::deadline_exceeded, "the DNS lookup of " + host_and_port + " timed out"};
    }
    return addresses.get();
  }

  /// Tries the addresses in order. Each gets an equal share of the remaining time, so that one that drops
  /// packets does not hide the others. REQUIRES: `addresses` is not empty.
  result<void> connect(const std::vector<endpoint>& addresses) {
    result<void> outcome;
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      const auto now = net::now();
      outcome = connect_to(addresses[i], now + (deadline_ - now) / static_cast<int>(addresses.size() - i));
      if (outcome) break;
    }
    return outcome;
  }

  result<void> start_tls(const tls_client_config& config, const std::string& host) {
    tls_.emplace(config, host);
    while (true) {
      const auto is_complete = tls_->continue_handshake();
      auto sent = write_socket(tls_->take_output());
      if (!is_complete) return is_complete.error();
      if (!sent || *is_complete) return sent;
      const auto received = read_socket();
      if (!received) return received.error();
      if (*received == 0)
        return {code::unavailable, "the server closed the connection during the TLS handshake"};
      tls_->receive(std::span(buffer_).first(*received));
    }
  }

  result<void> write(std::span<const std::byte> bytes) {
    if (!tls_) return write_socket(bytes);
    if (!tls_->write(bytes)) return {code::unavailable, "the TLS connection failed"};
    return write_socket(tls_->take_output());
  }

  /// Returns bytes that are valid until the next call. They are empty if the server has closed the
  /// connection.
  result<std::string_view> read() {
    while (true) {
      if (tls_) {
        const auto [outcome, size] = tls_->read(buffer_);
        if (outcome == transfer_status::failed) return error{code::unavailable, "the TLS connection failed"};
        if (outcome != transfer_status::want_read) return buffered_text(size);
      }
      const auto received = read_socket();
      if (!received) return received.error();
      if (!tls_ || *received == 0) return buffered_text(*received);
      tls_->receive(std::span(buffer_).first(*received));
    }
  }

 private:
  std::string_view buffered_text(std::size_t size) const {
    return {reinterpret_cast<const char*>(buffer_.data()), size};
  }

  result<void> connect_to(const endpoint& address, time_point deadline) {
    auto socket = net::begin_connect(address);
    if (!socket) return socket.error();
    socket_ = *std::move(socket);
    if (auto ready = wait_for(POLLOUT, deadline); !ready) return ready;
    if (const int failure = net::take_socket_error(socket_.get()); failure != 0)
      return {code::unavailable, to_string(address) + ": " + net::describe_errno(failure)};
    transport_.emplace(socket_.get(), net::tcp_transport_socket::state::connected);
    return {};
  }

  /// Checks the deadline even if the socket is ready, so that a server cannot keep the client busy forever.
  result<void> wait_for(short event, time_point deadline) const {
    for (pollfd watched{.fd = socket_.get(), .events = event, .revents = 0};;) {
      if (stop_.stop_requested()) return {code::cancelled, "the request was cancelled"};
      const auto remaining = deadline - net::now();
      if (remaining <= duration::zero()) return {code::deadline_exceeded, "the request timed out"};
      const auto slice =
          std::chrono::ceil<std::chrono::milliseconds>(std::min<duration>(remaining, stop_check_interval));
      if (::poll(&watched, 1, static_cast<int>(slice.count())) == 1) return {};
    }
  }

  result<void> write_socket(std::span<const std::byte> bytes) {
    while (!bytes.empty()) {
      if (auto ready = wait_for(POLLOUT, deadline_); !ready) return ready;
      const iovec piece{const_cast<std::byte*>(bytes.data()), bytes.size()};
      const auto [outcome, size] = transport_->write({&piece, 1});
      if (outcome == transfer_status::failed) return {code::unavailable, transport_->failure_reason()};
      bytes = bytes.subspan(size);
    }
    return {};
  }

  /// Reads into `buffer_`. Returns 0 if the server has closed the connection.
  result<std::size_t> read_socket() {
    while (true) {
      if (const auto ready = wait_for(POLLIN, deadline_); !ready) return ready.error();
      const auto [outcome, size] = transport_->read(buffer_);
      if (outcome == transfer_status::failed) return error{code::unavailable, transport_->failure_reason()};
      if (outcome != transfer_status::want_read) return size;
    }
  }

  const time_point deadline_;
  const std::stop_token stop_;
  net::owned_fd socket_;
  std::optional<net::tcp_transport_socket> transport_;
  std::optional<tls_client_session> tls_;
  std::array<std::byte, response_parser::max_input_bytes> buffer_{};
};

}  // namespace

result<received_response> client::send(const outgoing_request& request, const std::stop_token& stop) const {
  blocking_connection server(net::now() + timeout_, stop);
  const auto encoded = encode_request(request);
  if (!encoded) return encoded.error();
  const auto addresses = server.resolve(lookup_, encoded->host_and_port);
  if (!addresses) return addresses.error();
  auto status = server.connect(*addresses);
  if (status && encoded->uses_tls)
    status = server.start_tls(tls_, split_host_port(encoded->host_and_port).value().host);
  if (status) status = server.write(std::as_bytes(std::span(encoded->bytes)));
  if (!status) return status.error();
  for (response_parser parser(max_body_bytes_);;) {
    const auto input = server.read();
    if (!input) return input.error();
    auto response = parser.parse(*input);
    if (!response) return response.error();
    if (*response) return **std::move(response);
  }
}

}  // namespace troupe::http
