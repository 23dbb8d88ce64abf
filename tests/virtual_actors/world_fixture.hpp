// Real activation managers in virtual time. Each has its own clocks, its own view, and its own way to one
// store, on which questions and answers are late, overtake each other, or are lost.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/random.hpp>

#include "cell.hpp"
#include "virtual_actors/activation_manager.hpp"

namespace troupe::test {

class world_fixture {
 public:
  static constexpr std::uint32_t shards = 16;

  struct machine {
    node_id id;
    epoch life;
    std::shared_ptr<runtime::run_queue> turns;
    std::unique_ptr<virtual_actors::activation_manager> manager;  // null: it is down
    virtual_actors::totals counted;
    sharding::membership_snapshot seen;
    double clock_rate = 1;  // REQUIRES of a change: it is down
    duration wall_ahead{0};
    time_point frozen_until{};
    duration store_delay = 1ms;  // each way, at most
    double store_loss = 0;
    time_point saves_hang_until{};
  };
  /// Or what was thrown.
  using outcome = std::variant<virtual_actors::turn_outcome, std::string>;
  using work = std::function<task<>(virtual_actors::activation&)>;

  /// None of the machines runs yet.
  world_fixture(std::size_t count, sharding::options settings, actor_class actors, std::uint64_t seed = 1);
  world_fixture(const world_fixture&) = delete;
  ~world_fixture();

  /// It knows of itself; nobody else does yet.
  void start(machine& it);
  void start_all();
  void kill(machine& it);
  void drain(machine& it, std::function<void()> ended);
  static void tell(machine& whom, const machine& of, sharding::presence is);

  void after(duration time, std::function<void()> what) { events_.emplace(now + time, std::move(what)); }
  void pass(duration time);
  /// `told` is not, where the machine is down or dies.
  void call(machine& at, std::uint32_t key, work what, std::function<void(outcome)> told,
            time_point awaited_since = never);
  /// Those that would answer for it now.
  std::vector<machine*> owners_of(std::uint32_t key);

  time_point now{1000s};
  random_source random;
  std::vector<machine> machines;
  std::string service = "test.Cell", cluster = "one";
  std::shared_ptr<storage::store> store;
  std::function<void(const storage::row&)> committed;
  std::vector<std::string> complaints;

 private:
  class far_store;

  time_point clock_of(const machine& it) const;
  void run_turns(machine& it);

  sharding::options settings_;
  duration usual_{0};
  actor_class actors_;
  std::multimap<time_point, std::function<void()>> events_;
};

inline cell& cell_of(const virtual_actors::activation& actor) { return static_cast<cell&>(*actor.object()); }

template <class Kind>
const Kind* as(const world_fixture::outcome& of) {
  return std::get_if<Kind>(std::get_if<virtual_actors::turn_outcome>(&of));
}

}  // namespace troupe::test
