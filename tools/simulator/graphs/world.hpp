// One run of a scenario: users' requests, what is called for them, and what becomes of each.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

#include "../event_queue.hpp"
#include "admission_strategy.hpp"
#include "entry_limits.hpp"
#include "router/retry/throttle.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// Of the users' requests that came after the warm-up.
struct graph_outcome {
  double goodput = 0;                          // answered in time, of the capacity
  double mean_ms = 0, p50_ms = 0, p99_ms = 0;  // of these
  double wasted = 0;                           // of the workers' time: for requests that failed
  double worst_entry = 1;  // answered in time, of what was asked: of the kinds of requests without a surge
  double recovery_s = 0;   // after the last surge, until things are as before
};

class graph_world {
 public:
  graph_world(const graph_scenario& what, const graph_policy& who, std::uint64_t seed);

  graph_outcome run();

 private:
  static constexpr std::uint32_t nobody = ~std::uint32_t{0};

  struct user_request {
    std::uint32_t entry = 0;
    std::uint32_t flow = 0;
    double level = 0;
    time_point born{}, deadline{};
    duration worked{0};
  };
  /// A service's work for one request, from the first attempt at a replica to its answer.
  struct visit {
    user_request* whose = nullptr;
    std::uint32_t above = nobody;  // who waits for it
    service_index service = 0;
    std::uint32_t replica = 0;  // of all
    std::uint32_t tries = 0;
    std::uint32_t step = 0;     // that is next
    std::uint32_t awaited = 0;  // answers
    bool failed = false;        // one of these has
    duration turn{0};           // that each of its turns takes
    time_point sent{}, began{};
    ticket shown;
  };
  /// As the last answer said.
  struct known_price {
    double level = 0;
    time_point heard{};
  };
  /// What a caller keeps about one service.
  struct callee {
    known_price price;
    retry::throttle throttle{time_point{}};
  };
  struct replica {
    std::unique_ptr<admission_strategy> at;
    std::uint32_t busy = 0, in_flight = 0;
    std::deque<std::uint32_t> resumed;
    std::vector<callee> callees;  // by service
  };
  enum class event : std::uint8_t { asked, arrives, turn_ends, answered, refused, failed };
  struct graph_event {
    event what = event::asked;
    std::uint32_t which = 0;
  };

  void ask(std::uint32_t entry);
  void call(user_request* whose, std::uint32_t above, service_index service);
  /// To the emptier one of two that it has not tried.
  void send(std::uint32_t which);
  void arrive(std::uint32_t which);
  void work(replica& at, service_index of);
  void begin_turn(std::uint32_t which);
  void end_turn(std::uint32_t which);
  void answer(std::uint32_t which, event how);
  void hear(std::uint32_t which, event how);
  void end(user_request* whose, bool is_answered);
  callee& callee_state(std::uint32_t above, service_index of);
  /// It cannot pay, as far as its caller knows. Once in a while one is asked for all the same: whoever asks
  /// nobody hears nothing new.
  bool is_too_dear(const visit& it);
  void sum_up();
  /// Of the requests that came then.
  double share_in_time(duration from, duration until) const;
  /// After `calm`, until nine of ten of as many as before the surge have their answers in time.
  double recovery(duration surge, duration calm) const;
  duration draw_work(const graph_service& of);

  const graph_scenario& how_;
  const graph_policy& who_;
  std::optional<entry_limits> limits_;
  random_source random_;
  event_queue<graph_event> next_;
  time_point now_{};
  std::vector<double> rates_;                 // of requests a second, by entry, but for surges
  std::vector<std::uint32_t> first_replica_;  // by service
  std::vector<replica> replicas_;
  std::vector<callee> users_callees_;  // by service: what users' own callers know
  std::vector<visit> visits_;
  std::vector<std::uint32_t> free_;
  std::deque<user_request> users_;
  std::vector<user_request*> free_users_;
  std::vector<std::uint32_t> turned_away_;
  std::vector<double> latencies_;
  struct request_counts {
    std::uint64_t asked = 0, answered = 0;  // in time
  };
  std::vector<request_counts> by_entry_, by_tenth_;  // of a second, when they came
  std::uint64_t answered_after_warm_up_ = 0;
  duration worked_{0}, wasted_{0};
  graph_outcome told_;
};

}  // namespace troupe::simulator
