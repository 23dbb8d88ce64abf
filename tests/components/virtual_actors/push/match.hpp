// The virtual actor of the tests for streams and topics.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/topics.troupe.hpp>
#include <troupe/troupe.hpp>

#include "push.troupe.hpp"

namespace push {

using namespace std::chrono_literals;
using troupe::testing::simulation;

/// What a test can observe about the objects of one actor.
struct match_probe {
  int activations = 0;
  int live_objects = 0;
  std::string last_host;
};

class match_actor final : public MatchService {
 public:
  match_actor(match_probe* probe, const std::string& host) : probe_(probe) {
    ++probe_->activations;
    ++probe_->live_objects;
    probe_->last_host = host;
  }
  ~match_actor() override { --probe_->live_objects; }

  troupe::task<> score(troupe::context&) override {
    ++state_.edit()->score.goals;
    co_return;
  }

  troupe::task<> watch(troupe::context&, std::uint64_t after, troupe::sink<Score> scores) const override {
    co_await scores.open();
    for (auto sent = after;;) {
      const auto current = state_.snapshot();
      if (current->score.goals > sent) {
        sent = current->score.goals;
        co_await scores.send(current->score);
      }
      co_await state_.changed(current);
    }
  }

  troupe::task<std::uint64_t> peek(troupe::context&) const override {
    const auto current = state_.snapshot();
    co_return current->score.goals;
  }

  troupe::task<> review(troupe::context& ctx) override {
    state_.edit()->score.goals = 1000;
    co_await ctx.sleep(5s);
    ctx.fail(troupe::code::aborted, "no goal");
  }

  troupe::task<> erase(troupe::context&) override { co_return delete_actor(); }

  troupe::task<> misuse(troupe::context& ctx, bool spawn) const override {
    if (spawn)
      ctx.spawn([](troupe::context&) -> troupe::task<> { co_return; });
    else
      ctx.set_reminder("never", {.delay = 1s});
    co_return;
  }

  troupe::task<> announce(troupe::context& ctx) override {
    send_message(troupe::topic<std::string>(ctx, key()).publish("full time"));
    co_return;
  }

  troupe::task<> peekAtSelf(troupe::context& ctx) override { co_await ctx.actor<Match>(key()).peek(); }

  troupe::task<> relay(troupe::context& ctx) const override { co_await ctx.actor<Match>(key()).peekAtSelf(); }

  troupe::task<> scoreAndPublish(troupe::context& ctx, bool is_offside) override {
    auto& score = state_.edit()->score;
    ++score.goals;
    send_message(troupe::topic<Score>(ctx, key()).publish(score));
    if (is_offside) throw troupe::application_error(troupe::code::aborted, "no goal");
    co_return;
  }

 private:
  match_probe* probe_;
};

/// Adds three nodes that host matches and topics.
inline match_probe& host_matches(simulation& sim, const troupe::service_config& config = {}) {
  auto& probe = sim.make_fixture<match_probe>();
  sim.add("host", 3, [store = store_of(sim), &probe, config](troupe::node& node) {
    troupe::host_virtual<match_actor>(node, config, store, &probe, node.name());
    troupe::host_topics<Score, Alert>(node, store);
  });
  return probe;
}

/// Returns the code of the error that ends `stream`, after skipping its items.
inline std::optional<troupe::code> final_code(auto& stream) {
  if (!stream) return stream.error().code;
  try {
    while (stream.next().wait()) continue;
  } catch (const troupe::call_failed& failure) {
    return failure.error().code;
  }
  return std::nullopt;
}

}  // namespace push
