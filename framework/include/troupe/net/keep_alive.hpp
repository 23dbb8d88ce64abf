// Whether the other end of a link still answers, without help from TCP. Sans-IO.
//
// Intuition: a process that is stopped or a machine that lost its network keeps its connections open, and
// TCP notices after minutes. A ping that is due whenever nothing was heard for a while, and a short
// patience for its answer, notice within a fraction of a second.
#pragma once

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::net {

struct keepalive_options {
  duration interval = std::chrono::milliseconds(250);
  /// Raising it forgives long pauses and leaves calls waiting longer on a dead peer.
  duration timeout = std::chrono::milliseconds(400);
  duration close_timeout = std::chrono::seconds(15);

  /// What each option is, and its bounds.
  static option_list<keepalive_options> list();
  /// Errors: invalid_argument, naming the option, its value and its bounds.
  result<void> validate() const;
};

class keep_alive {
 public:
  keep_alive(const keepalive_options& options, time_point now) : options_(options), heard_(now) {}

  enum class status { ok, send_ping, became_unresponsive, unresponsive, dead };

  void on_receive(time_point now) {
    heard_ = now;
    pinged_ = never;
    silent_ = false;
  }
  bool is_unresponsive() const { return silent_; }

  /// What to do now; `became_unresponsive` once at the change.
  status check(time_point now) {
    if (pinged_ == never) {
      if (now - heard_ < options_.interval) return status::ok;
      pinged_ = now;
      return status::send_ping;
    }
    if (now - pinged_ < options_.timeout) return status::ok;
    if (now - pinged_ >= options_.close_timeout) return status::dead;
    if (silent_) return status::unresponsive;
    silent_ = true;
    return status::became_unresponsive;
  }

 private:
  keepalive_options options_;
  time_point heard_;
  time_point pinged_ = never;
  bool silent_ = false;
};

}  // namespace troupe::net
