// The time of a simulation, and the processes that take turns in it, all on one thread.
//
// What happens next is the earliest event, and of equals the one that was planned first. Each turn takes a
// random time, and so does each packet (network.hpp): that is how seeds differ in what overtakes what.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

namespace troupe::testing {

/// One life of a node.
struct process {
  std::string name;
  random_source random;  // its own, so that a fault less changes little else
  duration slower{0};    // each turn
  duration skew{0};      // of its wall clock
  bool is_frozen = false;
  bool is_killed = false;  // it has turns only to clean up, and no alarms and sockets

  std::deque<std::function<void()>> turns;
  bool has_planned_turn = false;
};

class sim_scheduler {
 public:
  /// A wait without a limit of its own that takes longer is taken to be for ever.
  static constexpr duration wait_max = 1h;
  static constexpr time_point beginning{24h};

  time_point now() const { return now_; }
  /// Takes a moment, so that who spins until a time comes to an end.
  time_point read_clock() { return now_ += 20ns; }
  std::uint64_t steps() const { return steps_; }

  /// Between the turns of processes: `what` may wait.
  void plan(time_point at, std::function<void()> what) { events_.emplace(at, std::move(what)); }
  /// After the turns that it has already.
  void post(process& on, std::function<void()> turn);
  void thaw(process& which);
  /// Whose turn it is, or who is being started; null: the test's.
  process* current = nullptr;
  /// Called after each turn.
  std::function<void()> after_turn;

  /// Throws std::runtime_error after `limit`, and in a turn.
  void run_until(const std::function<bool()>& is_over, duration limit = wait_max);

  /// Where lines are added; null: nowhere.
  std::string* trace = nullptr;
  void tell(const process& who, std::string_view what) const;

 private:
  void plan_turn(process& on);
  void take_turn(process& on);

  time_point now_ = beginning;
  std::uint64_t steps_ = 0;
  bool is_in_turn_ = false;
  std::multimap<time_point, std::function<void()>> events_;
};

}  // namespace troupe::testing
