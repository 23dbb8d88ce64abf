// A discrete-event simulation of machines that host virtual actors, with real `activation_manager`s.
// Each machine has its own clocks, its own membership view and its own connection to a shared store. Store
// requests and responses can be delayed, reordered or lost.
#pragma once

#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/random.hpp>

#include "api/handler_host.hpp"
#include "api/tracer.hpp"
#include "cell.hpp"
#include "virtual_actors/activation/activation_manager.hpp"

namespace troupe::test {

class world_fixture {
 public:
  static constexpr std::uint32_t total_shards = 16;

  struct instance {
    std::shared_ptr<runtime::run_queue> queue;
    std::unique_ptr<virtual_actors::activation_manager> manager;  // null while the instance is down
    time_point frozen_until{};
  };

  struct machine {
    bool is_running() const { return !instances.empty(); }
    virtual_actors::actor_totals stats() const {
      return group ? group->counters() : virtual_actors::actor_totals();
    }

    node_id id;
    epoch current_epoch;
    ready_state readiness = ready_state::starting;  // as the current process has announced it
    std::shared_ptr<virtual_actors::instance_group> group;
    std::vector<instance> instances;
    sharding::membership_snapshot view;
    double clock_rate = 1;  // may be changed only while the machine is down
    duration wall_clock_offset{0};
    time_point frozen_until{};
    duration store_delay = 1ms;  // maximum one-way latency to the store
    /// The probability that a store request fails. A failed request may still be executed.
    double store_failure_rate = 0;
    error store_failure{code::unavailable, "the store is out of reach"};
    time_point saves_hang_until{};
  };
  /// The outcome of one call to an actor, or the message of the exception that the call threw.
  using outcome = std::variant<virtual_actors::turn_outcome, std::string>;
  using work = std::function<task<>(virtual_actors::activation&)>;

  /// Creates `count` machines without starting them.
  world_fixture(std::size_t count, actor_options settings, actor_class hosted, std::uint64_t seed = 1);
  world_fixture(const world_fixture&) = delete;
  ~world_fixture();

  /// Starts `host` as a new process, with a higher epoch (restart number) than its previous one. Other
  /// machines do not see the new process until the test calls `set_member_state`.
  void start(machine& host);
  void start_all();
  void kill(machine& host);
  void start_instance(machine& host, std::size_t index);
  static void kill_instance(machine& host, std::size_t index);
  void drain(machine& host, std::function<void()> on_drained);
  /// Sets the state of `subject` in the membership view of `observer`.
  static void set_member_state(machine& observer, const machine& subject, member_state new_state);

  void run_after(duration delay, std::function<void()> callback) {
    events_.emplace(now + delay, std::move(callback));
  }
  /// Advances virtual time, running all events that become due.
  void advance(duration elapsed);
  /// Queues `turn_work` as one call to the actor `key` on `host`, and passes the result to `on_outcome`.
  /// `on_outcome` is not called if the machine is down or is killed before the call finishes.
  void call(machine& host, std::uint32_t key, work turn_work, std::function<void(outcome)> on_outcome,
            time_point chain_started = never);
  /// Returns the machines that currently consider themselves the serving owner of `key`.
  std::vector<machine*> owners_of(std::uint32_t key);

  time_point now{1000s};
  random_source random;
  std::vector<machine> machines;
  std::size_t instance_count = 1;  // of each machine that starts from now on
  std::uint64_t max_result_bytes = virtual_actors::runtime_context{}.max_result_bytes;  // likewise
  /// The memory budget of a node, and the part that other uses leave to the actors of all machines.
  const runtime::budget_ptr node_memory = std::make_shared<runtime::budget>(1u << 30);
  const runtime::budget_ptr memory = std::make_shared<runtime::budget>(node_memory, 100u);
  actor_class actors;  // likewise
  std::string service = "test.Cell", cluster = "one";
  std::uint64_t interface_id = cell::descriptor().id;
  std::shared_ptr<storage::store> store;
  std::function<void(const storage::row&)> on_commit;
  std::vector<std::string> logged_errors;

 private:
  class remote_store;
  /// The hooks in these tests neither call nor log.
  struct unused_host final : handler_host {
    background_tasks& background() override { std::abort(); }
    spdlog::logger& log() override { std::abort(); }
    const node_telemetry& telemetry() const override { return destinations; }
    node_telemetry destinations{{}, std::make_shared<tracer>(1, 0, nullptr)};
  };

  time_point clock_of(const machine& host) const;
  /// Returns the instance of `host` that runs the actor `key`, or null if it is down.
  static instance* instance_for(machine& host, std::uint32_t key);
  /// Updates the views in which `host` is alive.
  void mark_ready(machine& host);
  void run_turns(machine& host, std::size_t index);

  actor_options settings_;
  duration mean_turn_duration_{0};
  std::shared_ptr<router::channel> no_channel_;
  unused_host hook_host_;
  std::multimap<time_point, std::function<void()>> events_;
};

inline cell& cell_of(const virtual_actors::activation& actor) { return static_cast<cell&>(*actor.object()); }

/// Returns a pointer to the `Kind` alternative in `turn_result`, or null if `turn_result` holds another one.
template <class Kind>
const Kind* outcome_as(const world_fixture::outcome& turn_result) {
  return std::get_if<Kind>(std::get_if<virtual_actors::turn_outcome>(&turn_result));
}

}  // namespace troupe::test
