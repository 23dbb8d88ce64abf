// One connection of the HTTP server. It moves bytes between a socket, TLS and a session.
//
// A connection reads and runs handlers when its socket is readable, but it writes later, in `run`, which its
// owner calls after the current batch of events. All responses of a batch thus leave in one write.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "http/codec/buffers.hpp"
#include "http/codec/session.hpp"
#include "http/tls_server.hpp"
#include "net/event_loop.hpp"
#include "net/watched_fd.hpp"

namespace troupe::http {

using connection_id = std::uint64_t;

/// The application's state for one connection. The server destroys it when the connection has closed. The
/// destructor must not call into the server.
class connection_handler : public session_handler {
 public:
  /// Called after a successful TLS handshake, before the first request.
  virtual void on_tls_established(const tls_server_session& tls) = 0;
  /// Called if the TLS handshake has failed, with the error of `tls_server_session::handshake`.
  virtual void on_tls_failed(const error& reason) = 0;
  /// Called when a step of the TLS handshake has to wait for those of other connections.
  virtual void on_tls_deferred() {}
  /// Called after each read from the socket, before the requests in it. See `transport_socket::arrival_time`.
  /// Also called with 0 when reading resumes after backpressure.
  virtual void on_input(duration /*arrival_time*/) {}
  /// Called after each event of the connection.
  virtual void on_memory(connection_memory /*used*/) {}
};

/// The state that all connections of a server share. The buffers are used only within one call.
struct shared_state {
  /// The most that a connection reads per event, so that a busy connection cannot starve the others.
  static constexpr std::size_t max_read_bytes = 64u << 10;

  shared_state(net::event_loop& server_loop, const limits& server_limits)
      : loop(server_loop), config(server_limits) {}

  net::event_loop& loop;
  const limits config;
  bool is_draining = false;
  std::array<std::byte, max_read_bytes> input{};
  /// Large enough for all of `input`, plus a TLS record of up to 16 KiB that began in an earlier read.
  std::array<std::byte, max_read_bytes + (32u << 10)> decrypted{};
  std::string output;
};

class connection final : public net::watched_fd {
 public:
  class owner {
   public:
    /// Must arrange for one call of `run` after the current batch of events.
    virtual void run_soon(connection& conn) = 0;
    /// Must arrange for a call of `on_timer` at `deadline`, instead of at `previous`. Either may be `never`.
    virtual void move_timer(connection_id id, time_point previous, time_point deadline) = 0;
    /// Returns false if a step of a TLS handshake must wait for a later iteration of the loop.
    virtual bool admit_handshake_step() = 0;
    /// Must dispose of the connection through the event loop, and must not call `run` again.
    virtual void on_closed(connection& conn) = 0;

   protected:
    ~owner() = default;
  };

  /// `parent` and `shared` must exist until the connection has closed. See `server::add_connection`.
  connection(owner& parent, shared_state& shared, connection_id number, net::owned_fd socket,
             const tls_server_config* tls, std::unique_ptr<connection_handler> handler);

  connection_id id() const { return id_; }
  void open() { settle(); }
  /// Enforces the timeouts, runs the handlers, and writes one batch of output.
  void run(time_point now);
  void on_timer();
  void drain();
  /// Closes the connection immediately, and destroys its handlers.
  void close(end_reason reason);
  bool has_unsent_output() const;

  void handle_event(net::readiness event) override;

 private:
  enum class phase : std::uint8_t {
    handshake,  // TLS only
    detecting,  // cleartext only: waiting for enough bytes to determine the HTTP version
    serving,
    closing,    // writing the last output
    lingering,  // discarding input, because closing with unread input would reset the connection
    broken,     // to be closed at the end of the current call
    closed,
  };

  void read(time_point now);
  void decrypt(std::span<const std::byte> encrypted, time_point now);
  void continue_handshake();
  void deliver(std::string_view plaintext, time_point now);
  void start_session(bool is_http2);
  void end_input();

  void serve(time_point now);
  /// Writes `bytes` after the backlog. What the socket does not accept is added to the backlog.
  void send(std::string_view bytes, time_point now);
  void send_tls_output(time_point now);
  void write_backlog(time_point now);
  /// Returns the number of bytes that the socket accepted.
  std::size_t write(std::string_view bytes);

  void start_closing(time_point now);
  void start_lingering(time_point now);
  void schedule();
  bool has_work() const;
  connection_memory memory() const;
  bool is_paused() const {
    return !is_watched(net::readiness::readable) && !is_watched(net::readiness::writable);
  }
  /// Ends each call from the loop. Arranges for the events, the timer and the `run` that are needed next.
  void settle();

  owner& owner_;
  shared_state& shared_;
  connection_id id_;
  std::unique_ptr<net::transport_socket> transport_;
  std::optional<tls_server_session> tls_;
  std::unique_ptr<connection_handler> handler_;
  std::unique_ptr<session> session_;
  flat_buffer first_bytes_;  // while detecting
  flat_buffer backlog_;      // output that the socket has not accepted
  std::size_t handshake_input_bytes_ = 0;

  phase phase_;
  bool has_input_ended_ = false;
  bool is_input_paused_ = false;
  bool is_scheduled_ = false;
  bool is_running_ = false;            // The current call ends with `settle`.
  time_point phase_deadline_;          // for the phases that have no session
  time_point drain_at_;                // `never` once the connection has reached its maximum age
  time_point linger_limit_ = never;    // the latest `phase_deadline_` while lingering
  time_point write_deadline_ = never;  // set while there is a backlog
  /// When the owner calls `on_timer`. It is never postponed, so a request does not touch the owner's timers.
  time_point timer_ = never;
};

}  // namespace troupe::http
