// Application-level keepalive (heartbeat), which detects an unresponsive peer on a connection.
//
// A suspended process or a disconnected machine leaves its connections open, and TCP takes minutes to notice.
// Pinging an idle connection and applying a short timeout to the response detects this in under a second with
// the default options.
#pragma once

#include <algorithm>
#include <cstddef>

#include <troupe/options/network.hpp>
#include <troupe/time.hpp>

namespace troupe::net {

struct keepalive_timing {
  /// A ping is sent after nothing has been received for at most this long.
  duration interval = 250ms;
  /// See `keepalive_options::timeout`.
  duration timeout = keepalive_options{}.timeout;
  /// The connection is closed if nothing is received for this long after a ping. Must be at least `timeout`.
  duration close_timeout = 15s;

  /// The peer closes a connection that stays idle for much longer.
  static constexpr duration max_interval = 10s;

  static keepalive_timing of(const keepalive_options& options) {
    return {.interval = std::min<duration>(options.timeout * 5 / 8, max_interval),
            .timeout = options.timeout,
            .close_timeout = std::max<duration>(2 * options.timeout, 15s)};
  }

  /// Returns the factor by which `interval` grows for an idle connection, if this many share the calls.
  /// Each connection gets fewer calls in proportion, so no more of them reach a frozen peer. Together, the
  /// connections are pinged as often as `connections_at_full_rate` would be.
  double idle_stretch(std::size_t connections) const {
    constexpr double connections_at_full_rate = 12;
    const double limit = std::chrono::duration<double>(max_interval) / interval;
    return std::max(1., std::min(static_cast<double>(connections) / connections_at_full_rate, limit));
  }
};

/// The keepalive state machine of one connection. It performs no I/O: the owner calls `check` periodically
/// and acts on the result. Not thread-safe.
class keep_alive {
 public:
  keep_alive(const keepalive_timing& options, time_point now) : options_(options), last_received_(now) {}

  enum class status { ok, send_ping, became_unresponsive, unresponsive, dead };

  /// Records that data was received. Any data counts as a response to a pending ping.
  void on_receive(time_point now) {
    last_received_ = now;
    ping_sent_ = never;
    is_unresponsive_ = false;
  }
  /// Records that this process was paused, and so could not receive. That time does not count as silence.
  void on_local_pause(duration length) {
    last_received_ += length;
    if (ping_sent_ != never) ping_sent_ += length;
  }
  bool is_unresponsive() const { return is_unresponsive_; }

  /// Returns the connection's status at `now`. The caller must send a ping on `send_ping`, and should close
  /// the connection on `dead`. When a ping times out, the first check returns `became_unresponsive`, and
  /// later checks return `unresponsive`. `scale` multiplies the interval before a ping.
  status check(time_point now, double scale = 1) {
    if (ping_sent_ == never) {
      if (now - last_received_ < options_.interval * scale) return status::ok;
      ping_sent_ = now;
      return status::send_ping;
    }
    if (now - ping_sent_ < options_.timeout) return status::ok;
    if (now - ping_sent_ >= options_.close_timeout) return status::dead;
    if (is_unresponsive_) return status::unresponsive;
    is_unresponsive_ = true;
    return status::became_unresponsive;
  }

 private:
  keepalive_timing options_;
  time_point last_received_;
  time_point ping_sent_ = never;
  bool is_unresponsive_ = false;
};

}  // namespace troupe::net
