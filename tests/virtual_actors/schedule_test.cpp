// Eight nodes under whatever can happen to them, at random, while registers are read and written.
//
// TROUPE_SCHEDULES says how many are played, TROUPE_FIRST_SCHEDULE with which seed they begin.
#include <array>
#include <cstdlib>

#include <doctest/doctest.h>

#include "history.hpp"
#include "scratch_folder.hpp"
#include "virtual_actors/storage/postgres_fixture.hpp"
#include "world_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::test;
using sharding::presence;

struct schedule_plan {
  std::uint64_t seed = 0;
  consistency promised = consistency::lease;
  bool checks_reads = promised == consistency::lease;
  double clock_rate_max = promised == consistency::lease ? 1.099 : 3;
  std::shared_ptr<storage::store> store;  // null: memory
};

class random_schedule {
 public:
  explicit random_schedule(const schedule_plan& plan)
      : plan_(plan),
        world_(nodes,
               {.consistency = plan.promised,
                .minority = plan.seed % 3 == 0 ? minority_policy::serve : minority_policy::reject,
                .rebalance_window = 1s,
                .idle_timeout = plan.seed % 5 == 0 ? 100ms : 1h},
               actor_class::of<cell>(std::string()), plan.seed) {
    if (plan.store) world_.store = plan.store;
    world_.service += std::to_string(plan.seed);
    world_.committed = [this](const storage::row& row) { note_commit(row); };
    for (auto& each : world_.machines) each.clock_rate = world_.random.between(1, plan.clock_rate_max);
    world_.start_all();
  }

  /// What went wrong; empty: nothing.
  std::string play() {
    for (int step = 0; step < 1000; ++step) {
      if (world_.random.below(50) == 0) begin_fault(world_.random.below(nodes));
      const auto key = world_.random.below(keys);
      if (plan_.promised == consistency::lease && world_.owners_of(key).size() > 1)
        return "two owners answer";
      begin_operation(key, world_.random.below(2) == 0);
      pass(10ms);
    }
    pass(14s);  // all faults end, and all settles
    for (std::uint32_t key = 0; key < keys; ++key) {
      // An actor that has missed a late save learns it by the first.
      for (int i = 0; i < 2; ++i) begin_operation(key, true), pass(50ms);
      if (histories_[key].back().ended == never)
        return "key " + std::to_string(key) + " is not served in the end";
      if (!plan_.checks_reads)
        std::erase_if(histories_[key], [](const auto& each) { return each.wrote == 0; });
      if (const auto why = violation_in(histories_[key]); !why.empty())
        return "key " + std::to_string(key) + ": " + why;
    }
    return problem_;
  }

  std::uint64_t answered = 0;

 private:
  static constexpr std::uint32_t nodes = 8, keys = 8;
  struct condition {
    bool is_troubled = false, has_left = false;
    std::uint32_t side = 0;
  };

  /// Meanwhile each hears of each about every 600 ms.
  void pass(duration time) {
    for (; time > 0s; time -= 10ms) {
      const auto pair = (gossiped_ += 27) % (nodes * nodes), who = pair / nodes, of = pair % nodes;
      const auto& other = world_.machines[of];
      const bool is_heard =
          other.manager && world_.now >= other.frozen_until && is_[who].side == is_[of].side;
      const auto silent = is_[of].has_left              ? presence::left
                          : world_.random.below(2) == 0 ? presence::suspect
                                                        : presence::dead;
      if (who != of) world_fixture::tell(world_.machines[who], other, is_heard ? presence::alive : silent);
      world_.pass(10ms);
    }
  }

  void begin_fault(std::uint32_t at) {
    if (std::exchange(is_[at].is_troubled, true)) return;
    auto& it = world_.machines[at];
    auto& random = world_.random;
    const auto lasts = from_seconds(random.between(.05, 3));
    const auto end = [this, at, &it] {
      is_[at] = {};
      it.store_loss = 0, it.store_delay = 1ms;
      if (!it.manager) world_.start(it);
    };
    switch (random.below(8)) {
      case 0:
        return world_.drain(it, [=, this] { is_[at].has_left = true, world_.after(lasts / 3, end); });
      case 1:
        world_.kill(it);
        break;
      case 2:
        it.frozen_until = world_.now + lasts;
        break;
      case 3:  // from the store, too, and not from its callers
        is_[at].side = 2, it.store_loss = 1;
        break;
      case 4:
        for (auto& each : is_) each.side = random.below(2);
        world_.after(lasts, [this] {
          for (auto& each : is_) each.side = 0;
        });
        break;
      case 5:
        is_[at].side = 3 * random.below(2), it.store_delay = lasts / 2;
        break;
      case 6:
        it.store_loss = .3;
        break;
      default:
        it.wall_ahead = from_seconds(random.between(-3600, 3600));
    }
    world_.after(lasts, end);
  }

  void begin_operation(std::uint32_t key, bool writes) {
    const auto made =
        std::make_shared<operation>(operation{.began = world_.now, .wrote = writes ? ++written_ : 0});
    histories_[key].push_back(*made);
    ask(world_.machines[world_.random.below(nodes)], key, made, 3);
  }

  static task<> execute(cell& at, operation& what) {
    what.saw = at.value();
    if (what.wrote != 0) co_await at.write(what.wrote);
  }

  void ask(world_fixture::machine& at, std::uint32_t key, const std::shared_ptr<operation>& what, int hops) {
    world_.call(
        at, key, [what](auto& actor) { return execute(cell_of(actor), *what); },
        [=, this](const auto& outcome) {
          if (const auto* const thrown = std::get_if<std::string>(&outcome);
              thrown && !thrown->ends_with("this attempt was rejected"))
            problem_ = *thrown;
          if (const auto* const moved = as<virtual_actors::redirection>(outcome);
              moved && moved->owner && hops > 0)
            ask(world_.machines[moved->owner.value - 1], key, what, hops - 1);
          if (as<virtual_actors::done>(outcome) == nullptr) return;
          ++answered;
          what->ended = world_.now;
          for (auto& each : histories_[key])
            if (each.began == what->began) each = *what;
        });
  }

  void note_commit(const storage::row& row) {
    if (row.service != world_.service) return;
    const auto term = virtual_actors::actor_record::read(row.bytes)->get().getTerm();
    if (term < std::exchange(terms_[row.key], term)) problem_ = "a former owner has saved after a later one";
  }

  schedule_plan plan_;
  std::array<condition, nodes> is_;
  std::array<std::vector<operation>, keys> histories_;
  std::map<std::string, std::uint64_t> terms_;
  std::uint32_t gossiped_ = 0;
  std::uint64_t written_ = 0;
  std::string problem_;
  world_fixture world_;
};

std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
  const auto* const said = std::getenv(variable);
  return said != nullptr ? std::stoull(said) : otherwise;
}

void play_schedules(std::uint64_t usual, const std::shared_ptr<storage::store>& store = nullptr) {
  const auto first = number_in("TROUPE_FIRST_SCHEDULE", 1), count = number_in("TROUPE_SCHEDULES", usual);
  std::uint64_t answered = 0;
  for (auto seed = first; seed < first + count; ++seed) {
    random_schedule it(
        {.seed = seed, .promised = seed % 2 == 0 ? consistency::lease : consistency::fence, .store = store});
    INFO("again by TROUPE_SCHEDULES=1 TROUPE_FIRST_SCHEDULE=", seed);
    REQUIRE(it.play() == "");
    answered += it.answered;
  }
  CHECK(answered > 400 * count);  // to answer nothing is linearizable, too
}

bool some_schedule_fails(schedule_plan plan) {
  for (plan.seed = 1; plan.seed <= 100; ++plan.seed)
    if (!random_schedule(plan).play().empty()) return true;
  return false;
}

}  // namespace

TEST_CASE("random schedules: writes are linearizable, with leases reads too, and all is served in the end") {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  play_schedules(50);
#else
  play_schedules(1000);
#endif
}

TEST_CASE("random schedules: the same on SQLite") {
  const scratch_folder here;
  play_schedules(6, *storage::open((here.path() / "cells.db").string()));
}

TEST_CASE("random schedules: the same on PostgreSQL" * doctest::skip(postgres_fixture::programs().empty())) {
  const postgres_fixture server;
  play_schedules(4, *storage::open(server.uri() + "&options=-csynchronous_commit%3Doff"));
}

TEST_CASE("the schedules find what is not promised: old reads without leases, two owners with wild clocks") {
  CHECK(some_schedule_fails({.promised = consistency::fence, .checks_reads = true}));
  CHECK(some_schedule_fails({.clock_rate_max = 3}));
}
