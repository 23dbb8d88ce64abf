// Tests what streams, interleaved methods and the admin service see of collections, in virtual time.
#include <nlohmann/json.hpp>

#include "puppet.hpp"

namespace popular {

namespace {

/// Adds `count` consecutive numbers to both the log and the map.
task<> add_items(puppet& self, context&, std::uint64_t count) {
  for (; count > 0; --count) self.items_.put(self.history_.append({.count = self.history_.end()}), {});
  co_return;
}

}  // namespace

TEST_CASE("follow and an interleaved count see all finished turns, and nothing of a running one") {
  simulate(2, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["add"] = add_items;
    cluster.script["fail"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      self.history_.append({});
      self.items_.erase(1, 1001);
      co_await ctx.sleep(2s);
      const auto own_count = co_await self.countItems(ctx);  // a const function, but part of this turn
      CHECK(own_count == 2000);
      ctx.fail(troupe::code::aborted, "rolled back");
    };
    cluster.script["drop"] = [](puppet& self, context&, std::uint64_t position) -> task<> {
      co_return self.history_.drop_before(position);
    };
    const auto actor = sim.actor<Puppet>("a");
    actor.run("add", 3000).wait();
    actor.run("fail", 0).then([](const auto&) {});
    sim.wait(100ms);
    CHECK(actor.countItems().timeout(1s).wait() == 3000);
    auto tallies = actor.follow(0).wait();
    for (std::uint64_t position = 1; position <= 3010; ++position) {
      if (position > 3000) actor.run("add", 1).wait();
      sim.check(tallies.next().wait().value().count == position, "each item arrives once and in order");
    }
    actor.run("drop", 100).wait();
    auto late = actor.follow(99).result().wait();
    CHECK_THROWS_WITH_AS((void)late.next().wait(), doctest::Contains("OUT_OF_RANGE"), troupe::call_failed);
  });
}

TEST_CASE("the admin service previews collections as JSON, and lists them in pages") {
  simulate(1, [](simulation& sim) {
    using nlohmann::json;
    const puppet_cluster cluster(sim, 1);
    cluster.script["add"] = [](puppet& self, context& ctx, std::uint64_t count) {
      self.notes_.put(-3, "cellar");
      self.sizes_.put("\"quoted\"", 7);
      return add_items(self, ctx, count);
    };
    cluster.run("a", "add", 600);
    const auto admin = sim.client<troupe::admin::ActorAdmin>();
    const auto inspected = admin.inspect("popular.Puppet", "a").wait();
    auto preview = json::parse(inspected->getJson().cStr());
    CHECK(preview["tally"]["lastNumber"] == "600");
    CHECK(preview["notes"].dump() == R"({"isComplete":true,"items":[{"key":-3,"value":"cellar"}]})");
    CHECK(preview["sizes"]["items"].dump() == R"([{"key":"\"quoted\"","value":7}])");
    CHECK(preview["items"]["isComplete"] == false);
    CHECK(preview["items"]["items"].back()["key"] == "20");
    CHECK(preview["history"]["items"][0]["position"] == "600");

    std::string cursor;
    const auto list = [&](const char* collection) {
      return admin
          .listItems("popular.Puppet", "a", collection, kj::arrayPtr(cursor.c_str(), cursor.size()).asBytes())
          .wait();
    };
    int count = 0;
    do {
      const auto page = list("history");
      for (const auto item : page->getItems())
        CHECK(json::parse(item.cStr())["value"]["count"] == std::to_string(++count));
      cursor.assign(page->getCursor().begin(), page->getCursor().end());
    } while (!cursor.empty());
    CHECK(count == 600);
    CHECK_THROWS_WITH((void)list("tally"), doctest::Contains("the actor has: history items notes sizes"));
  });
}

}  // namespace popular
