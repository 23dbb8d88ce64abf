// A `world_fixture` whose actors record their hooks, with helpers that run one turn to its end.
#pragma once

#include <algorithm>
#include <set>

#include <doctest/doctest.h>

#include "world_fixture.hpp"

namespace troupe::test {

using virtual_actors::activation;

/// Records which of the actor's callbacks have run, and configures their behavior. An event is "+KEY" for
/// `on_activate`, "-KEY" for `on_deactivate`, or the name of a timer or reminder that fired.
struct hook_log {
  std::vector<std::string> events;
  std::set<std::string> failing_events;
  std::set<std::string> hanging_events;  // reminders that never finish
  bool sets_reminder_on_activate = false;
  bool saves_on_deactivate = false;
  std::function<task<>()> deactivation_delay;
};

class recording_cell final : public cell {
 public:
  explicit recording_cell(hook_log* hooks) : hooks_(*hooks) {}

  task<> on_activate(context&) override {
    if (hooks_.sets_reminder_on_activate) set_reminder("regular", {1min, 1min});
    co_return record_event("+" + std::to_string(key()));
  }
  task<> on_deactivate(context&) override {
    record_event("-" + std::to_string(key()));
    if (hooks_.deactivation_delay) co_await hooks_.deactivation_delay();
    if (hooks_.saves_on_deactivate) co_await write(value() + 100);
  }
  task<> on_timer(context&, const std::string& name) override { co_return record_event(name); }
  task<> on_reminder(context&, const reminder& fired) override {
    record_event(fired.name);
    if (hooks_.hanging_events.contains(fired.name)) co_await await_callback<bool>([](const auto&) {});
  }

 private:
  void record_event(const std::string& event) {
    hooks_.events.push_back(event);
    if (hooks_.failing_events.contains(event)) throw std::runtime_error(event + " fails");
  }

  hook_log& hooks_;
};

inline task<> do_nothing() { co_return; }
inline task<> increment(activation& actor) { return cell_of(actor).write(cell_of(actor).value() + 1); }

inline task<> sleep_for(world_fixture& world, duration delay) {
  co_await await_callback<bool>(
      [&](auto on_elapsed) { world.run_after(delay, [on_elapsed] { on_elapsed(true); }); });
}

struct manager_fixture : hook_log, world_fixture {
  explicit manager_fixture(actor_options settings = {}, std::size_t count = 1, std::size_t instances = 1,
                           std::optional<std::uint64_t> result_limit = {})
      : world_fixture(count, std::move(settings),
                      actor_class::of<recording_cell>(static_cast<hook_log*>(this))) {
    instance_count = instances;
    if (result_limit) max_result_bytes = *result_limit;
    start_all();
  }

  machine& owner(std::uint32_t key = 1) { return *owners_of(key).at(0); }
  /// Runs `turn_work` as one call to the actor `key`, on the machine `target` or, if that is null, on the
  /// actor's owner. Returns an empty string on success, or the reason for the failure.
  std::string run(const work& turn_work, std::uint32_t key = 1, machine* target = nullptr) {
    std::optional<outcome> turn_result;
    call(target != nullptr ? *target : owner(key), key, turn_work,
         [&](const outcome& reported) { turn_result = reported; });
    while (!turn_result) advance(1ms);
    if (const auto* const moved = outcome_as<virtual_actors::redirection>(*turn_result)) return moved->reason;
    if (const auto* const lost = outcome_as<virtual_actors::abandoned>(*turn_result)) return lost->reason;
    return turn_result->index() == 0 ? "" : std::get<std::string>(*turn_result);
  }
  std::uint64_t value(std::uint32_t key = 1) {
    std::uint64_t current_value = 0;
    CHECK(run([&](activation& actor) { return current_value = cell_of(actor).value(), do_nothing(); }, key) ==
          "");
    return current_value;
  }
  void set_reminder(const char* name, std::optional<schedule> timing, std::uint32_t key = 1) {
    CHECK(run([&](activation& actor) { return actor.set_reminder(name, timing), do_nothing(); }, key) == "");
  }
  void restart(duration downtime = 0s) {
    kill(machines[0]);
    advance(downtime);
    start(machines[0]);
    advance(2500ms);
  }
  auto event_count(const std::string& event) const { return std::count(events.begin(), events.end(), event); }
};

}  // namespace troupe::test
