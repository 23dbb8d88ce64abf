// Randomized fault injection for virtual actors. Eight nodes suffer random faults while callers read and
// write registers, and the resulting histories are checked for linearizability.
//
// TROUPE_SCHEDULES sets the number of random fault schedules to run, and TROUPE_FIRST_SCHEDULE sets the
// random seed of the first one.
#include <array>
#include <cstdlib>

#include <doctest/doctest.h>

#include <troupe/detail/sanitizers.hpp>

#include "components/virtual_actors/storage/postgres_fixture.hpp"
#include "history.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"
#include "world_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;

#if TROUPE_HAS_ASAN || TROUPE_HAS_TSAN
constexpr bool is_sanitized = true;
#else
constexpr bool is_sanitized = false;
#endif

struct schedule_plan {
  std::uint64_t seed = 0;
  double max_clock_rate = 1.099;  // leases tolerate up to 1.1
  bool checks_owners = true, checks_reads = true;
  std::shared_ptr<storage::store> store;  // null selects an in-memory store
  std::size_t instances = 1;
};

class random_schedule {
 public:
  explicit random_schedule(const schedule_plan& plan)
      : plan_(plan),
        world_(node_count,
               {.rebalance_window = 1s,
                .idle_timeout = plan.seed % 5 == 0 ? 100ms : 1h,
                .has_separate_data = true},  // each seed has its own service in a shared store
               actor_class::of<cell>(std::string()), plan.seed) {
    if (plan.store) world_.store = plan.store;
    world_.service += std::to_string(plan.seed);
    world_.on_commit = [this](const storage::row& row) { check_commit(row); };
    for (auto& machine : world_.machines) machine.clock_rate = world_.random.between(1, plan.max_clock_rate);
    world_.instance_count = plan.instances;
    world_.start_all();
  }

  /// Runs the schedule. Returns a description of the failure, or an empty string if it passed.
  std::string run() {
    for (int step = 0; step < 1000; ++step) {
      if (world_.random.below(50) == 0) begin_fault(world_.random.below(node_count));
      if (plan_.instances > 1 && world_.random.below(10) == 0)
        disturb_instance(world_.random.below(node_count));
      const auto key = world_.random.below(key_count);
      if (plan_.checks_owners && world_.owners_of(key).size() > 1) return "two owners serve the same key";
      begin_operation(key, world_.random.below(2) == 0);
      advance(10ms);
    }
    advance(14s);  // lets all faults end and the cluster settle
    for (std::uint32_t key = 0; key < key_count; ++key) {
      for (const bool is_write : {false, true}) begin_operation(key, is_write), advance(50ms);
      if (histories_[key].back().ended == never)
        return "key " + std::to_string(key) + " is still unavailable after all faults ended";
      if (!plan_.checks_reads)
        std::erase_if(histories_[key], [](const auto& op) { return op.value_written == 0; });
      if (const auto violation = find_violation(histories_[key]); !violation.empty())
        return "key " + std::to_string(key) + ": " + violation;
    }
    for (const auto& line : world_.logged_errors)
      if (line.find("has lost data") != std::string::npos) return "a false alarm: " + line;
    return failure_;
  }

  std::uint64_t completed = 0;

 private:
  static constexpr std::uint32_t node_count = 8, key_count = 8;
  struct node_status {
    bool has_fault = false, has_left = false;
    // Nodes can reach each other only if they are on the same side of a partition.
    std::uint32_t side = 0;
  };

  /// Advances time and simulates gossip. Each node's view of each other node is updated about every 600 ms.
  void advance(duration remaining) {
    for (; remaining > 0s; remaining -= 10ms) {
      const auto pair = (gossip_cursor_ += 27) % (node_count * node_count), observer = pair / node_count,
                 subject = pair % node_count;
      const auto& subject_machine = world_.machines[subject];
      const bool is_reachable = subject_machine.is_running() && world_.now >= subject_machine.frozen_until &&
                                statuses_[observer].side == statuses_[subject].side;
      const auto unreachable_state = statuses_[subject].has_left   ? member_state::left
                                     : world_.random.below(2) == 0 ? member_state::suspect
                                                                   : member_state::dead;
      if (observer != subject)
        world_fixture::set_member_state(world_.machines[observer], subject_machine,
                                        is_reachable ? member_state::alive : unreachable_state);
      world_.advance(10ms);
    }
  }

  void begin_fault(std::uint32_t index) {
    if (std::exchange(statuses_[index].has_fault, true)) return;
    auto& machine = world_.machines[index];
    auto& random = world_.random;
    const auto fault_duration = from_seconds(random.between(.05, 3));
    const auto clear_fault = [this, index, &machine] {
      statuses_[index] = {};
      machine.store_failure_rate = 0, machine.store_delay = 1ms;
      if (!machine.is_running()) world_.start(machine);
    };
    switch (random.below(8)) {
      case 0:
        return world_.drain(machine, [=, this] {
          statuses_[index].has_left = true, world_.run_after(fault_duration / 3, clear_fault);
        });
      case 1:
        world_.kill(machine);
        break;
      case 2:
        machine.frozen_until = world_.now + fault_duration;
        break;
      case 3:  // cut off from peers and the store, but not from callers
        statuses_[index].side = 2, machine.store_failure_rate = 1;
        break;
      case 4:
        for (auto& status : statuses_) status.side = random.below(2);
        world_.run_after(fault_duration, [this] {
          for (auto& status : statuses_) status.side = 0;
        });
        break;
      case 5:
        statuses_[index].side = 3 * random.below(2), machine.store_delay = fault_duration / 2;
        break;
      case 6:
        machine.store_failure_rate = .3;
        break;
      default:
        machine.wall_clock_offset = from_seconds(random.between(-3600, 3600));
    }
    world_.run_after(fault_duration, clear_fault);
  }

  /// Pauses or restarts one instance of a node, also during another fault such as a drain.
  void disturb_instance(std::uint32_t node_index) {
    auto& machine = world_.machines[node_index];
    auto& random = world_.random;
    if (!machine.is_running()) return;
    const auto index = random.below(static_cast<std::uint32_t>(plan_.instances));
    const auto delay = from_seconds(random.between(0, random.below(10) == 0 ? 3 : .2));
    auto& target = machine.instances[index];
    if (!target.manager || random.below(5) != 0) {
      target.frozen_until = world_.now + delay;
      return;
    }
    world_fixture::kill_instance(machine, index);
    world_.run_after(delay, [this, &machine, index] {
      if (machine.is_running() && !machine.instances[index].manager) world_.start_instance(machine, index);
    });
  }

  void begin_operation(std::uint32_t key, bool is_write) {
    const auto op = std::make_shared<operation>(
        operation{.began = world_.now, .value_written = is_write ? ++written_ : 0});
    histories_[key].push_back(*op);
    send_operation(world_.machines[world_.random.below(node_count)], key, op, 3);
  }

  static task<> execute(cell& target, operation& op) {
    op.value_read = target.value();
    if (op.value_written != 0) co_await target.write(op.value_written);
  }

  void send_operation(world_fixture::machine& target, std::uint32_t key, const std::shared_ptr<operation>& op,
                      int redirects_left) {
    world_.call(
        target, key, [op](auto& actor) { return execute(cell_of(actor), *op); },
        [=, this](const auto& outcome) {
          if (const auto* const thrown = std::get_if<std::string>(&outcome);
              thrown && !thrown->ends_with("this attempt was rejected"))
            failure_ = *thrown;
          if (const auto* const moved = outcome_as<virtual_actors::redirection>(outcome);
              moved && moved->owner && redirects_left > 0)
            send_operation(world_.machines[moved->owner.value - 1], key, op, redirects_left - 1);
          if (outcome_as<virtual_actors::done>(outcome) == nullptr) return;
          ++completed;
          op->ended = world_.now;
          for (auto& recorded : histories_[key])
            if (recorded.began == op->began) recorded = *op;
        });
  }

  void check_commit(const storage::row& row) {
    const bool is_removal = row.version == 0;  // carries no term
    if (row.service != world_.service || is_removal) return;
    const auto term = virtual_actors::actor_record::parse(row.bytes).value().term;
    if (term < std::exchange(terms_[row.key], term)) failure_ = "a previous owner saved after a newer owner";
  }

  schedule_plan plan_;
  std::array<node_status, node_count> statuses_;
  std::array<std::vector<operation>, key_count> histories_;
  std::map<std::string, std::uint64_t> terms_;
  std::uint32_t gossip_cursor_ = 0;
  std::uint64_t written_ = 0;
  std::string failure_;
  world_fixture world_;
};

std::uint64_t env_number(const char* variable, std::uint64_t default_value) {
  const auto* const text = std::getenv(variable);
  return text != nullptr ? std::stoull(text) : default_value;
}

void run_schedules(std::uint64_t default_count, schedule_plan plan = {}) {
  const auto first = env_number("TROUPE_FIRST_SCHEDULE", 1),
             count = env_number("TROUPE_SCHEDULES", default_count);
  std::uint64_t completed = 0;
  for (auto seed = first; seed < first + count; ++seed) {
    plan.seed = seed;
    random_schedule scenario(plan);
    INFO("to reproduce: TROUPE_SCHEDULES=1 TROUPE_FIRST_SCHEDULE=", seed);
    REQUIRE(scenario.run() == "");
    completed += scenario.completed;
  }
  CHECK(completed > 400 * count);  // guards against passing only because few calls got a response
}

bool some_schedule_fails(schedule_plan plan) {
  for (plan.seed = 1; plan.seed <= 1000; ++plan.seed)
    if (!random_schedule(plan).run().empty()) return true;
  return false;
}

}  // namespace

TEST_CASE("random faults keep reads and writes linearizable and all keys recover" *
          doctest::test_suite("slow")) {
  run_schedules(is_sanitized ? 40 : 800);
}

TEST_CASE("random faults keep writes linearizable even if clocks drift further than leases allow" *
          doctest::test_suite("slow")) {
  run_schedules(is_sanitized ? 10 : 200,
                {.max_clock_rate = 3, .checks_owners = false, .checks_reads = false});
}

TEST_CASE("random faults keep histories linearizable with instances that pause and restart independently" *
          doctest::test_suite("slow")) {
  run_schedules(is_sanitized ? 15 : 200, {.instances = 3});
}

TEST_CASE("random faults keep histories linearizable on SQLite" * doctest::test_suite("slow")) {
  const scratch_directory directory;
  run_schedules(6, {.store = *storage::open((directory.path() / "cells.db?durability=relaxed").string())});
}

TEST_CASE("random faults keep histories linearizable on PostgreSQL" * doctest::test_suite("postgres")) {
  SKIP_UNLESS(postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  run_schedules(4, {.store = *storage::open(server.uri() + "&durability=relaxed")});
}

// This case tests the checker, and needs hundreds of schedules, which take minutes with a sanitizer.
TEST_CASE("random schedules detect stale reads and two owners under extreme clock drift" *
          doctest::test_suite("slow") * doctest::skip(is_sanitized)) {
  CHECK(some_schedule_fails({.max_clock_rate = 5, .checks_owners = false}));
  CHECK(some_schedule_fails({.max_clock_rate = 3}));
}
