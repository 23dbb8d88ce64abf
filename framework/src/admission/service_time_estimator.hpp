// How long a service takes for a request, as its server measures it for the load report.
//
// It is worker time: a handler that awaits something holds memory and no worker, so only its turns count, and
// with more requests at work than workers they share. So what is reported does not grow with the queue, nor
// with what handlers wait for; the router multiplies by the queue that it expects.
//
// The mean of about the last twenty requests, and what those that are at work have taken since the last one
// was done: a server that slows down says so before the slow requests are done, and one that is stuck
// says so ever more loudly, but one request that is stuck beside others that are not counts once, and no
// more than `outlier` times the mean.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::admission {

class service_time_estimator {
 public:
  /// `workers`: how many requests can be at work at once without slowing each other; >= 1.
  explicit service_time_estimator(std::uint32_t workers = 1) : workers_(workers) {}

  /// A request that waited for `wait` has its first turn.
  void began(duration wait, time_point now);
  /// One of them awaits something: its turn is over after `worked`.
  void suspended(duration worked, time_point now);
  /// One of those has a turn again.
  void resumed(time_point now);
  /// One is done, and its last turn has taken `worked`.
  void ended(duration worked, time_point now);
  /// One whose turn it is has begun to answer by a stream: it is no request under way any more, though it
  /// goes on. The rest of this turn, and its later ones, are ended by `suspended`.
  void opened(time_point now);
  /// One will never be done.
  void abandoned(time_point now);

  /// As a load report tells it.
  struct reading {
    duration queue_delay{0}, service_time{0}, service_age{0};
    std::uint32_t suspended = 0;
  };
  reading read(time_point now) const {
    return {queue_delay(now), service_time(now), service_age(now), under_way().suspended};
  }

  /// Mean worker time of a request, over about the last `memory` of them; 0 before the first.
  duration service_time(time_point now) const;
  /// How old that evidence is: since a request was at work.
  duration service_age(time_point now) const;
  /// The mean wait of about the last ten requests. It decays to 0 while the service is idle.
  duration queue_delay(time_point now) const;

  /// Requests that have had their first turn and are not done, and how many of them await something.
  struct begun {
    std::uint32_t serving = 0, suspended = 0;
  };
  begun under_way() const { return {serving_, serving_ > working_ ? serving_ - working_ : 0}; }

 private:
  static constexpr double memory = 20;         // requests; the mean's deviation is about 1 / sqrt(2 * memory)
  static constexpr double memory_seconds = 2;  // or as many of them as fit in here, where requests are rare
  static constexpr double wait_memory = 10;
  static constexpr double outlier = 8;
  static constexpr double few = 4;  // requests; of so few, the first are the outliers: a cold process is slow

  double waiting_for_next(time_point now) const;
  double share_of(duration worked) const;
  void rest(time_point now);
  void count(double work, time_point now);

  std::uint32_t workers_;
  std::uint32_t serving_ = 0;  // begun and not done
  std::uint32_t working_ = 0;  // of them, those whose turn it is
  time_point last_{};          // when a turn ended, or the first of those under way began
  time_point counted_{};       // when a request was done
  double before_ = 0;          // worker seconds of turns after which their requests were not done
  double spent_ = 0;           // worker seconds, fading with every request served and with time
  double served_ = 0;          // requests, fading alike
  double wait_ = 0;            // s
};

}  // namespace troupe::admission
