#include "server_connection.hpp"

#include <array>
#include <utility>

#include "net/clock.hpp"

namespace troupe::attach {

namespace {

using io_status = net::io_result::status;

/// The most that is read or written for one event, so that a busy connection cannot starve the others.
constexpr std::size_t batch_bytes = 64u << 10;

std::string_view as_text(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

server_connection::server_connection(net::event_loop& loop, net::owned_fd socket,
                                     std::optional<http::tls_client_session> tls,
                                     std::function<void(server_connection&)> on_changed)
    : watched_fd(loop, std::move(socket)),
      session([this] { flush_soon(); }),
      transport_(fd(), net::tcp_transport_socket::state::connecting),
      tls_(std::move(tls)),
      on_changed_(std::move(on_changed)) {
  (void)transport_.establish();
  if (tls_) (void)tls_->continue_handshake();
  watch(net::readiness::writable, true);
}

void server_connection::handle_event(net::readiness event) {
  if (transport_.establish().outcome != io_status::ok) return close(transport_.failure_reason());
  start();
  if (event != net::readiness::writable) read();
  flush();
}

void server_connection::read() {
  std::array<std::byte, batch_bytes> buffer;  // NOLINT(*-member-init): the socket fills it
  const auto [outcome, size] = transport_.read(buffer);
  if (outcome == io_status::failed) return session.close(transport_.failure_reason());
  if (outcome == io_status::closed)
    return session.close(session.is_established()
                             ? "the server has closed the connection"
                             : "the server has closed the connection at once; check whether it expects TLS");
  if (outcome != io_status::ok) return;
  last_input = net::now();
  if (!tls_) return session.receive(as_text(std::span(buffer).first(size)));
  tls_->receive(std::span(buffer).first(size));
  decrypt(buffer);
}

void server_connection::decrypt(std::span<std::byte> buffer) {
  if (is_handshaking_) {
    const auto is_complete = tls_->continue_handshake();
    if (!is_complete) return session.close(is_complete.error().message);
    if (!*is_complete) return;
    is_handshaking_ = false;
  }
  auto record = tls_->read(buffer);
  for (; record.outcome == io_status::ok; record = tls_->read(buffer))
    session.receive(as_text(buffer.first(record.bytes)));
  if (record.outcome != io_status::want_read)
    session.close(session.is_established()
                      ? "the TLS session has ended"
                      : "the server has ended the TLS session at once; check --client-certificate");
}

void server_connection::flush_soon() {
  if (std::exchange(is_flush_posted_, true)) return;
  watching_loop().post([this] {
    is_flush_posted_ = false;
    flush();
  });
}

void server_connection::flush() {
  bool may_have_more = !output_.empty();
  if (output_.empty()) {
    if (!is_handshaking_) session.produce(output_, batch_bytes);
    may_have_more = output_.size() >= batch_bytes;
    if (tls_ && !tls_->write(std::as_bytes(std::span(output_)))) session.close("the TLS session has failed");
    if (tls_) output_ = as_text(tls_->take_output());
  }
  if (!session.close_reason().empty()) return close(session.close_reason());
  if (!output_.empty()) {
    const iovec piece{output_.data(), output_.size()};
    const auto [outcome, size] = transport_.write({&piece, 1});
    // After a failure, the socket may still hold a GOAWAY or responses. Reading them also reports the end.
    output_.erase(0, outcome == io_status::failed ? output_.size() : size);
    if (outcome == io_status::failed) (void)::shutdown(fd(), SHUT_RDWR);
  }
  watch(net::readiness::writable, may_have_more || !output_.empty());
  if (const bool is_usable = session.is_usable(); std::exchange(was_usable_, is_usable) != is_usable)
    on_changed_(*this);
}

void server_connection::close(std::string_view reason) {
  if (is_stopped()) return;
  session.close(reason);
  watch(net::readiness::writable, false);
  stop();
  on_changed_(*this);
}

}  // namespace troupe::attach
