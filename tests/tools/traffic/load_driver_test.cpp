// Loads on a node of this process, and recordings of them.
#include "traffic/load_driver.hpp"

#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/troupe.hpp>

#include "reflection/vault.hpp"
#include "vault.troupe.hpp"

using namespace troupe;

namespace {

/// Takes as many milliseconds as the box has for a number.
class slow_vault final : public vault::VaultService {
 public:
  task<> open(context& ctx, OpenParams::Reader params, OpenResults::Builder results) override {
    co_await ctx.sleep(1ms * params.getBox());
    results.setName(params.getOwner().getName());
    results.setToken("hush");
  }
};

struct vault_fixture {
  explicit vault_fixture(bool consent = true)
      : here({.trust = {.allow_recording = consent}, .log = {.level = "off"}}) {
    here.host<slow_vault>({});
    here.mark_ready();
  }

  traffic::load_result run_load(const std::string& json, traffic::plan what) const {
    const vault::params said(json);
    what.make = [&](std::uint64_t) {
      return here.dynamic_client().start(vault::opening(), said.filled.asReader()).timeout(1min);
    };
    return traffic::run_load(what, [](auto, auto) { return true; }).value();
  }
  auto record(const char* name) const {
    return here.client<admin::Admin>().record(name, "", 1).timeout(1min).wait();
  }

  node here;
};

}  // namespace

TEST_CASE_FIXTURE(vault_fixture, "a call that leaves late is timed from when it was due") {
  const auto found =
      run_load(R"({"box": 5})", {.due = [](auto) { return 0ns; }, .in_flight = 1, .calls = 20});
  CHECK(found.all.calls == 20);
  CHECK(found.all.times.quantile(.5) >= 10 * 5ms);  // however slow the machine is
  CHECK(found.lateness.quantile(1) >= 19 * 5ms);
}

TEST_CASE_FIXTURE(vault_fixture,
                  "an open loop makes every call that is due, and counts those after the warm-up") {
  int made = 0;
  const auto found = run_load("{}", {.due = [](auto number) { return duration(1ms * number); },
                                     .ended = [&](auto, const auto&) { ++made; },
                                     .in_flight = 100,
                                     .warm_up = 10ms,
                                     .lasts = 30ms});
  CHECK(made == 40);
  CHECK(found.by_replica.at(node_id_of(here.cluster(), here.name())).calls == 30);
}

TEST_CASE("a node that has not consented records nothing") {
  CHECK(vault_fixture(false).record("test.Vault").error().code == code::failed_precondition);
}

TEST_CASE_FIXTURE(vault_fixture,
                  "secrets do not leave a node that records, and what is too long is counted") {
  CHECK(record("troupe.Admin").error().code == code::invalid_argument);
  auto items = record("test.Vault");
  run_load(R"({"owner": {"name": "ann"}, "password": "hush"})", {.calls = 1});
  const auto first = items.next().wait();
  const auto results = first->getCall().getResults().getAs<vault::Vault::OpenResults>();
  CHECK(results.getName() == "ann");
  CHECK_FALSE(results.hasToken());
  CHECK_FALSE(first->getCall().getParams().getAs<vault::Vault::OpenParams>().hasPassword());

  run_load(R"({"owner": {"name": ")" + std::string(300'000, 'a') + "\"}}", {.calls = 1});
  const auto second = items.next().wait();
  CHECK(second->isMissed());
}

TEST_CASE_FIXTURE(vault_fixture, "no call waits for whoever does not read its recording") {
  auto items = record("test.Vault");
  const auto found = run_load(R"({"owner": {"name": ")" + std::string(200'000, 'a') + "\"}}", {.calls = 100});
  CHECK(found.all.errors == 0);
  std::uint64_t kept = 0, missed = 0;
  while (kept + missed < 100) {
    const auto item = items.next().wait();
    (item->isCall() ? kept : missed) += item->isCall() ? 1 : item->getMissed();
  }
  CHECK(missed > 0);
}
