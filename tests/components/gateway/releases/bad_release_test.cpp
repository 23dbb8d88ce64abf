// Takes each kind of bad release through each stage of a rollout, under load from each kind of caller.
#include "components/gateway/releases/shop.hpp"

namespace shop::bad_releases {

constexpr int stable_replicas = 4, purse_count = 64;

/// Open-loop load, which continues while nodes start and stop.
class load {
 public:
  explicit load(deployment& target) : shop_(target) {
    shop_.run_on_gateway([this](context& ctx) -> task<> {
      for (int round = 0; !is_stopped_; ++round) {
        for (const std::string caller : {"C++", "JSON", "gRPC"})
          ctx.spawn([this, caller](context& own) { return charge(own, caller); });
        if (round % 4 == 0) ctx.spawn([this, round](context& own) { return give(own, round / 4); });
        co_await ctx.sleep(20ms);
      }
    });
  }

  /// Ends a stage in which the bad release had `share` of the calls.
  void check_stage(const std::string& stage, double share) {
    shop_.sim.wait(8s);
    for (const auto& [caller, results] : std::exchange(by_caller_, {})) {
      const auto subject = fmt::format("{}, {} ({} right, {} failed, {} wrong)", stage, caller, results.right,
                                       results.failed, results.wrong);
      shop_.sim.check(results.wrong == 0, subject + ": no call succeeds with wrong data");
      // The margin is four standard deviations of the random assignment.
      const auto margin = 4 * std::sqrt(share * (1 - share) / (results.right + results.failed));
      shop_.sim.check(results.failed_share() <= share + margin,
                      subject + ": only the release's own share fails");
    }
  }
  /// Forgets the calls that the previous stage has left in flight.
  void skip_transition() {
    shop_.sim.wait(2s);
    for (const auto& [caller, results] : std::exchange(by_caller_, {}))
      shop_.sim.check(results.wrong == 0, caller + ": no call succeeds with wrong data");
  }

  void check_messages() {
    is_stopped_ = true;
    shop_.sim.wait(6s);
    std::int64_t total = 0;
    const auto is_delivered = [&] {
      total = 0;
      for (int i = 0; i < purse_count; ++i)
        total += shop_.sim.actor<purse::Service>("to" + std::to_string(i)).get().wait();
      return total >= 100 * acknowledged_;
    };
    for (int i = 0; i < 30 && !is_delivered(); ++i) shop_.sim.wait(10s);
    shop_.sim.check(
        total >= 100 * acknowledged_ && total <= 100 * sent_ && total % 100 == 0,
        fmt::format("{} cents arrive for {} acknowledged messages of {}", total, acknowledged_, sent_));
  }

 private:
  task<> charge(context& ctx, std::string caller) {
    if (caller != "C++") {
      const auto result = co_await shop_.gateway->charge(caller == "gRPC");
      co_return by_caller_[caller].add(result);
    }
    const auto reply = co_await ctx.client<till::Service>().charge(100).result();
    by_caller_[caller].add(!reply ? outcome::failed : *reply == 100 ? outcome::right : outcome::wrong);
  }

  task<> give(context& ctx, int number) {
    const auto suffix = std::to_string(number % purse_count);
    ++sent_;
    const auto reply = co_await ctx.actor<purse::Service>("from" + suffix).give("to" + suffix).result();
    acknowledged_ += reply ? 1 : 0;
    by_caller_["durable message"].add(reply ? outcome::right : outcome::failed);
  }

  deployment& shop_;
  std::map<std::string, tally> by_caller_;
  std::int64_t sent_ = 0, acknowledged_ = 0;
  bool is_stopped_ = false;
};

struct bad_release {
  release version;
  bool fails_its_calls = false;  // otherwise no call at all may fail
  bool crashes_at_start = false;
};

void deploy(simulation& sim, const bad_release& bad) {
  auto& shop = sim.make_fixture<deployment>(sim);
  std::vector<std::size_t> stable, upgraded;
  for (int i = 0; i < stable_replicas; ++i) stable.push_back(shop.start("stable", {}, true));
  auto& callers = sim.make_fixture<load>(shop);
  const auto start = [&](release version) {
    version.is_warming_up |= bad.crashes_at_start;
    const auto index = shop.start("new", version, true);
    if (bad.crashes_at_start) sim.kill(index);
    return index;
  };
  const auto stop = [&](std::size_t index) {
    if (sim.is_running(index)) sim.drain(index);
  };
  const auto check_stage = [&](const std::string& stage, double share) {
    callers.check_stage(stage, bad.fails_its_calls ? share : 0);
  };

  auto version = bad.version;
  version.is_warming_up = true;
  const auto unready = start(version);
  check_stage("unready", 0);
  stop(unready);

  version = bad.version;
  version.label = "v2";
  sim.apply_traffic_policy("[service.\"shop.Till\"]\ncanary.v2 = 0");
  const auto canary = start(version);
  check_stage("canary at 0%", 0);
  sim.apply_traffic_policy("[service.\"shop.Till\"]\ncanary.v2 = 5");
  check_stage("canary at 5%", 0.05);
  stop(canary);
  sim.apply_traffic_policy("[service.\"shop.Till\"]");

  // Like Kubernetes, stop an old replica only when a new one is ready.
  while (stable.size() > 1) {
    upgraded.push_back(start(bad.version));
    const bool is_ready =
        sim.is_running(upgraded.back()) && shop.readiness_of(upgraded.back()).state == ready_state::ready;
    sim.check(is_ready == (!bad.crashes_at_start && bad.version.edit != schema_edit::retyped),
              "only a release that crashes or misreads stops the rollout");
    if (is_ready) stop(stable.back()), stable.pop_back();
    check_stage("rolling", static_cast<double>(upgraded.size()) / stable_replicas);
    if (!is_ready) break;
  }

  for (const auto index : upgraded) shop.start("restored", {}, true), stop(index);
  if (bad.fails_its_calls) callers.skip_transition();
  check_stage("rolled back", 0);
  callers.check_messages();
}

void check_release(const bad_release& bad) {
  CHECK(testing::simulate(1, [&](simulation& sim) { deploy(sim, bad); }));
}

TEST_CASE("a release that retypes a field harms no call") { check_release({{.edit = schema_edit::retyped}}); }

TEST_SUITE("slow") {
  TEST_CASE("a release that renames fields harms no call") {
    check_release({{.edit = schema_edit::renamed}});
  }

  TEST_CASE("a release with a wrong policy file harms no call") {
    check_release({{.policy_file = "[service.\"shop.Till\"]\ntimeout = \"1ms\"\n"}});
  }

  TEST_CASE("a release that crashes at its start harms no call") {
    check_release({.version = {.edit = schema_edit::extended}, .crashes_at_start = true});
  }

  TEST_CASE("a release with a wrong rule denies only its own calls") {
    check_release({{.rules = {"shop.Till.charge: user:costumer", "shop.Purse.add: user:costumer"}}, true});
  }

  TEST_CASE("a release that fails in each call fails only its own calls") {
    check_release({{.edit = schema_edit::extended, .behavior = behavior::fails}, true});
  }

  TEST_CASE("a release that hangs in each call fails only its own calls") {
    check_release({{.edit = schema_edit::extended, .behavior = behavior::hangs}, true});
  }
}

}  // namespace shop::bad_releases
