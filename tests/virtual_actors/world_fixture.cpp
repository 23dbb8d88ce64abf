#include "world_fixture.hpp"

#include "node/ask_actor.hpp"
#include "virtual_actors/storage/memory.hpp"

namespace troupe::test {

namespace {

duration scaled(duration time, double by) { return std::chrono::ceil<duration>(time * by); }

task<> take_and_tell(virtual_actors::activation_manager& at, virtual_actors::turn what,
                     std::function<void(world_fixture::outcome)> told) {
  const auto own = std::move(what);
  const auto tell = std::move(told);
  try {
    auto outcome = co_await at.take(own, at.in().now());
    tell(std::move(outcome));
  } catch (const std::exception& problem) {
    tell(problem.what());
  }
}

}  // namespace

class world_fixture::far_store final : public storage::store {
 public:
  far_store(world_fixture& in, machine& from) : in_(in), from_(from) {}

  void load(storage::row known, storage::callback<storage::row> done) override {
    send(&store::load, known, done);
  }
  void save(storage::row next, storage::callback<storage::save_result> done) override {
    send(&store::save, next, done);
  }
  void scan(storage::scan_range which, storage::callback<std::vector<storage::row>> done) override {
    send(&store::scan, which, done);
  }

 private:
  template <class Question, class Answer>
  void send(void (store::*verb)(Question, storage::callback<Answer>), const Question& what,
            const storage::callback<Answer>& done) {
    const bool is_lost = in_.random.uniform() < from_.store_loss;
    const auto there = scaled(is_lost ? 2s : from_.store_delay, in_.random.uniform());
    const auto back = scaled(from_.store_delay, in_.random.uniform());
    if (is_lost) in_.after(20ms, [done] { done(error{code::unavailable, "the store is out of reach"}); });
    if (is_lost && in_.random.below(2) == 0) return;  // else it is done all the same, perhaps much later
    const auto hangs = std::is_same_v<Answer, storage::save_result>
                           ? std::max(from_.saves_hang_until, in_.now) - in_.now
                           : 0s;
    in_.after(there + hangs, [=, &in = in_] {
      const auto answer = ask_actor<result<Answer>>([&](auto told) { (*in.store.*verb)(what, told); });
      if constexpr (std::is_same_v<Answer, storage::save_result>)
        if (in.committed && answer.value() == storage::save_result::ok) in.committed(what);
      if (!is_lost) in.after(back, [done, answer] { done(answer); });
    });
  }

  world_fixture& in_;
  machine& from_;
};

world_fixture::world_fixture(std::size_t count, sharding::options settings, actor_class actors,
                             std::uint64_t seed)
    : random(seed),
      machines(count),
      store(storage::make_memory_store()),
      settings_(settings),
      actors_(std::move(actors)) {
  for (std::size_t i = 0; i < count; ++i) machines[i].id = {i + 1};
  if (settings_.max_memory_bytes == 0) settings_.max_memory_bytes = 1u << 30;
}

world_fixture::~world_fixture() {
  for (auto& each : machines) kill(each);
}

time_point world_fixture::clock_of(const machine& it) const {
  return time_point(scaled(now.time_since_epoch(), it.clock_rate));
}

void world_fixture::start(machine& it) {
  ++it.life.value;
  tell(it, it, sharding::presence::alive);
  it.turns = std::make_shared<runtime::run_queue>();
  it.turns->items().open([this, &it] { after(1us, [this, &it] { run_turns(it); }); });
  const runtime::run_queue::scope here(it.turns);
  virtual_actors::runtime_context in{
      service, it.id, actors_, settings_, std::make_shared<far_store>(*this, it), shards};
  in.cluster = cluster;
  in.now = [this, &it] { return clock_of(it); };
  in.wall = [this, &it] { return to_micros(clock_of(it).time_since_epoch() + 1000h + it.wall_ahead); };
  in.after = [this, &it](duration wait, std::function<void()> what) {
    after(scaled(std::max<duration>(wait, 0s), 1 / it.clock_rate),
          [turns = it.turns, what = std::move(what)] { turns->post(what); });
  };
  in.ask_view = [&it](const auto& told) { told(it.seen); };
  in.complain = [this](const std::string& what) { complaints.push_back(what); };
  it.manager = std::make_unique<virtual_actors::activation_manager>(
      in, [&it](const auto& counted) { it.counted = counted; });
}

void world_fixture::start_all() {
  for (auto& each : machines) start(each);
  for (auto& each : machines)
    for (const auto& other : machines) tell(each, other, sharding::presence::alive);
  pass(1s);
}

void world_fixture::kill(machine& it) {
  if (!it.manager) return;
  const runtime::run_queue::scope here(it.turns);
  it.turns->items().close();
  it.manager.reset();
}

void world_fixture::drain(machine& it, std::function<void()> ended) {
  const auto end = [this, &it, ended = std::move(ended)] { kill(it), ended(); };
  it.turns->post([this, &it, end] { it.manager->leave([this, end] { after(0s, end); }); });
}

void world_fixture::tell(machine& whom, const machine& of, sharding::presence is) {
  whom.seen.members[of.id] = {of.life, "n" + std::to_string(of.id.value), is, 100};
}

void world_fixture::pass(duration time) {
  const auto end = now + time;
  while (!events_.empty() && events_.begin()->first <= end) {
    const auto next = events_.extract(events_.begin());
    now = next.key();
    next.mapped()();
  }
  now = end;
}

void world_fixture::run_turns(machine& it) {
  if (now < it.frozen_until) return after(it.frozen_until - now, [this, &it] { run_turns(it); });
  const runtime::run_queue::scope here(it.turns);
  std::vector<runtime::run_queue::item> taken;
  it.turns->items().take(taken);
  for (const auto& each : taken) std::get<std::function<void()>>(each)();
}

void world_fixture::call(machine& at, std::uint32_t key, work what, std::function<void(outcome)> told,
                         time_point awaited_since) {
  const virtual_actors::turn made{
      actor_key_of(key), key % shards,
      std::move(what),   [deadline = clock_of(at) + 10s](time_point until) { return until < deadline; },
      &usual_,           awaited_since};
  at.turns->post(
      [&at, made, told = std::move(told)] { at.manager->start(take_and_tell(*at.manager, made, told)); });
}

std::vector<world_fixture::machine*> world_fixture::owners_of(std::uint32_t key) {
  std::vector<machine*> all;
  for (auto& each : machines)
    if (each.manager &&
        each.manager->leases().standing_of(key % shards, clock_of(each)) == sharding::shard_status::serving)
      all.push_back(&each);
  return all;
}

}  // namespace troupe::test
