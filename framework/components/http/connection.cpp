#include "http/connection.hpp"

#include <algorithm>
#include <utility>

#include <sys/uio.h>

#include <troupe/ids.hpp>

#include "net/clock.hpp"
#include "net/tcp_options.hpp"

namespace troupe::http {

namespace {

using io_status = net::io_result::status;

constexpr const char* alpn_protocols = "\x02h2\x08http/1.1\x08http/1.0";
// One `run` produces about this much output, and lets the handlers add to it at most this many times.
constexpr std::size_t output_batch_bytes = 64u << 10;
constexpr int max_rounds_per_batch = 32;
// A batch never leaves a backlog of this size. It stops a client that provokes TLS alerts and does not read.
constexpr std::size_t max_backlog_bytes = 256u << 10;
// A lingering close ends once the client has been silent for `linger_silence`, or after `max_linger_time`.
constexpr duration linger_silence = 2s;
constexpr duration max_linger_time = 30s;
// The loop reports no errors of a socket that it does not watch, so a paused connection checks for them this
// often.
constexpr duration paused_check_interval = 1s;

/// Returns 90 to 100% of `age`, so that connections that were opened together do not all end together.
duration jittered(duration age, connection_id id) {
  return age - age / 1000 * static_cast<int>(mix(id) % 100);
}

std::string_view as_text(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

connection::connection(owner& parent, shared_state& shared, connection_id number, net::owned_fd socket,
                       const tls_server_config* tls, std::unique_ptr<connection_handler> handler)
    : watched_fd(shared.loop, std::move(socket)),
      owner_(parent),
      shared_(shared),
      id_(number),
      // This transport keeps the kernel's buffers short. That suits HTTP/2, where small responses share a
      // connection with large ones, and it makes `write_timeout` notice a slow client's progress.
      transport_(net::os_interface::current().make_transport(fd(), net::side::accepting)),
      handler_(std::move(handler)),
      phase_(tls != nullptr ? phase::handshake : phase::detecting),
      phase_deadline_(net::now() + shared.config.header_timeout),
      drain_at_(net::now() + jittered(shared.config.max_connection_age, number)) {
  if (tls != nullptr) tls_.emplace(*tls).enable_alpn(alpn_protocols);
}

// --- Calls from the loop and the owner -----------------------------------------------------------------

void connection::handle_event(net::readiness event) {
  if (phase_ == phase::closed) return;
  // The socket stays readable, so the loop reports a deferred step again.
  if (phase_ == phase::handshake && event == net::readiness::readable && !owner_.admit_handshake_step())
    return handler_->on_tls_deferred();
  is_running_ = true;
  if (event == net::readiness::readable)
    read(net::now());
  else if (event == net::readiness::writable)
    write_backlog(net::now());
  else
    phase_ = phase::broken;
  settle();
  shared_.loop.flush();
}

void connection::run(time_point now) {
  is_scheduled_ = false;
  is_running_ = true;
  if (now >= write_deadline_) {
    handler_->on_closing(end_reason::slow_client);
    phase_ = phase::broken;
  }
  if (now >= phase_deadline_) handler_->on_closing(end_reason::idle);
  if (now >= phase_deadline_ || (is_paused() && net::take_socket_error(fd()) != 0)) phase_ = phase::broken;
  if (phase_ == phase::serving && now >= drain_at_) {
    drain_at_ = never;
    session_->drain();
  }
  if (phase_ == phase::serving) serve(now);
  if (phase_ == phase::closing && backlog_.empty()) start_lingering(now);
  settle();
}

void connection::on_timer() {
  timer_ = never;
  schedule();
}

void connection::drain() {
  if (phase_ != phase::serving) return;
  session_->drain();
  schedule();
}

bool connection::has_unsent_output() const {
  return !backlog_.empty() || (session_ && session_->has_unsent_output());
}

void connection::schedule() {
  if (phase_ != phase::closed && !is_running_ && !std::exchange(is_scheduled_, true)) owner_.run_soon(*this);
}

bool connection::has_work() const {
  if (phase_ != phase::serving) return phase_ == phase::closing && backlog_.empty();
  return session_->needs_dispatch() ||
         (backlog_.empty() && (session_->has_output() || session_->is_finished()));
}

connection_memory connection::memory() const {
  constexpr std::size_t own_bytes = 1536, tls_bytes = 15u << 10, handshake_bytes = 48u << 10,
                        record_bytes = 17u << 10;
  constexpr std::size_t full_socket_bytes = 128u << 10;  // A container pays for the kernel's buffers too.
  auto used = session_ ? session_->memory(!backlog_.empty()) : connection_memory();
  used.fixed += own_bytes + (tls_ ? tls_bytes : 0);
  if (phase_ == phase::handshake && handshake_input_bytes_ > 0)
    used.buffered += handshake_bytes + 2 * handshake_input_bytes_;
  if (tls_ && tls_->has_partial_record()) used.buffered += record_bytes;
  if (!backlog_.empty()) used.buffered += backlog_.memory() + full_socket_bytes;
  if (is_input_paused_) used.buffered += full_socket_bytes;
  return used;
}

void connection::settle() {
  is_running_ = false;
  if (phase_ == phase::broken) return close(end_reason::client_left);
  if (has_work()) schedule();
  const bool wants_input =
      !has_input_ended_ && backlog_.size() < max_backlog_bytes && (!session_ || session_->wants_input());
  if (std::exchange(is_input_paused_, !wants_input) && wants_input) handler_->on_input(duration::zero());
  handler_->on_memory(memory());
  watch(net::readiness::readable, wants_input);
  watch(net::readiness::writable, !backlog_.empty());
  const auto deadline = std::min({phase_deadline_, write_deadline_,
                                  session_ ? std::min(session_->deadline(), drain_at_) : never,
                                  is_paused() ? net::now() + paused_check_interval : never});
  if (deadline < timer_) owner_.move_timer(id_, std::exchange(timer_, deadline), deadline);
}

// --- Input ---------------------------------------------------------------------------------------------

void connection::read(time_point now) {
  const auto [outcome, size] = transport_->read(shared_.input);
  const auto received = std::span(shared_.input).first(size);
  if (outcome == io_status::ok) handler_->on_input(transport_->arrival_time());
  if (outcome == io_status::failed) {
    phase_ = phase::broken;
  } else if (outcome == io_status::closed) {
    end_input();
  } else if (outcome != io_status::ok || phase_ == phase::closing) {
    return;
  } else if (phase_ == phase::lingering) {
    phase_deadline_ = std::min(now + linger_silence, linger_limit_);
  } else if (tls_) {
    decrypt(received, now);
  } else {
    deliver(as_text(received), now);
  }
  if (phase_ == phase::serving) session_->dispatch(now);
}

void connection::decrypt(std::span<const std::byte> encrypted, time_point now) {
  tls_->receive(encrypted);
  if (phase_ == phase::handshake) {
    handshake_input_bytes_ += encrypted.size();
    continue_handshake();
  }
  const std::span plaintext(shared_.decrypted);
  std::size_t size = 0;
  auto outcome = io_status::ok;
  while (phase_ == phase::serving && outcome == io_status::ok) {
    const auto record = tls_->read(plaintext.subspan(size));
    size += record.bytes;
    outcome = record.outcome;
  }
  if (size > 0) session_->receive(as_text(plaintext.first(size)), now);
  send_tls_output(now);
  if (outcome == io_status::closed) end_input();
  if (outcome == io_status::failed) phase_ = phase::broken;
}

void connection::continue_handshake() {
  const auto is_complete = tls_->handshake();
  if (!is_complete) {
    handler_->on_closing(end_reason::tls_handshake);
    handler_->on_tls_failed(is_complete.error());
    phase_ = phase::closing;
  } else if (*is_complete) {
    handler_->on_tls_established(*tls_);
    start_session(tls_->protocol() == "h2");
  }
}

void connection::deliver(std::string_view plaintext, time_point now) {
  if (phase_ == phase::serving) return session_->receive(plaintext, now);
  first_bytes_.append(plaintext);
  const auto is_http2 = starts_with_http2_preface(first_bytes_.view());
  if (!is_http2) return;
  start_session(*is_http2);
  session_->receive(first_bytes_.view(), now);
  first_bytes_.clear();
}

void connection::start_session(bool is_http2) {
  session_context context{.config = shared_.config,
                          .application = *handler_,
                          .wake = [this] { schedule(); },
                          .first_request_deadline = std::exchange(phase_deadline_, never),
                          .is_draining = shared_.is_draining};
  session_ = is_http2 ? make_http2_session(std::move(context)) : make_http1_session(std::move(context));
  phase_ = phase::serving;
}

void connection::end_input() {
  has_input_ended_ = true;
  if (phase_ == phase::serving)
    session_->end_input();
  else if (phase_ != phase::closing)
    phase_ = phase::broken;
}

// --- Output --------------------------------------------------------------------------------------------

void connection::serve(time_point now) {
  session_->dispatch(now);
  if (!backlog_.empty()) return;
  auto& output = shared_.output;
  output.clear();
  for (int round = 0; round < max_rounds_per_batch; ++round) {
    if (output.size() >= output_batch_bytes || !session_->has_output()) break;
    session_->produce(output, output_batch_bytes, now);
    session_->dispatch(now);
  }
  if (!tls_) {
    send(output, now);
  } else if (!output.empty()) {
    if (!tls_->write(std::as_bytes(std::span(output)))) phase_ = phase::broken;
    send_tls_output(now);
  }
  if (phase_ == phase::serving && backlog_.empty() && session_->is_finished()) start_closing(now);
}

void connection::send(std::string_view bytes, time_point now) {
  if (bytes.empty()) return;
  if (backlog_.empty()) {
    bytes.remove_prefix(write(bytes));
    if (!bytes.empty()) write_deadline_ = now + shared_.config.write_timeout;
  }
  backlog_.append(bytes);
}

void connection::send_tls_output(time_point now) { send(as_text(tls_->take_output()), now); }

void connection::write_backlog(time_point now) {
  const auto written = backlog_.empty() ? 0 : write(backlog_.view());
  if (written == 0) return;
  backlog_.consume(written);
  write_deadline_ = backlog_.empty() ? never : now + shared_.config.write_timeout;
}

std::size_t connection::write(std::string_view bytes) {
  const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  const auto [outcome, size] = transport_->write({&piece, 1});
  if (outcome == io_status::failed) phase_ = phase::broken;
  return size;
}

// --- Closing -------------------------------------------------------------------------------------------

void connection::start_closing(time_point now) {
  handler_->on_closing(end_reason::completed);
  if (session_->needs_reset()) {
    phase_ = phase::broken;
    return;
  }
  phase_ = phase::closing;
  session_.reset();
  if (!tls_) return;
  tls_->close();
  send_tls_output(now);
}

// A reset could destroy the last response before the client has read it (RFC 9112, section 9.6). A simulated
// socket cannot be shut down, but it is never reset either.
void connection::start_lingering(time_point now) {
  phase_ = !has_input_ended_ && net::shut_down_output(fd()) ? phase::lingering : phase::broken;
  phase_deadline_ = now + linger_silence;
  linger_limit_ = now + max_linger_time;
  tls_.reset();
}

void connection::close(end_reason reason) {
  if (std::exchange(phase_, phase::closed) == phase::closed) return;
  handler_->on_closing(reason);
  // Without a reset, the kernel would keep trying to send its buffer.
  if (!backlog_.empty() || (session_ && session_->needs_reset())) (void)net::set_reset_on_close(fd());
  watch(net::readiness::writable, false);
  stop();
  session_.reset();
  handler_.reset();
  owner_.move_timer(id_, timer_, never);
  owner_.on_closed(*this);
}

}  // namespace troupe::http
