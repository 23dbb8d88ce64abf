// Tests the data about virtual actors that nodes report to the dashboard and the `troupe` command.
#include <set>

#include <capnp/message.h>

#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "puppet.hpp"
#include "support/service_metrics.hpp"

namespace popular {

TEST_CASE(
    "messages and the calls of reminders and jobs count for their service, but start a new call chain") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["send"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      self.set_reminder("call", {.delay = 1s});
      co_return self.send_message(ctx.client<Puppet>().run("shop", "receive", 0));
    };
    cluster.script["reminder"] = [](puppet&, context& ctx, std::uint64_t) -> task<> {
      co_await ctx.client<Puppet>().run(ctx, "shop", "receive", 0);
    };
    cluster.script["receive"] = [](puppet&, context& ctx, std::uint64_t) -> task<> {
      CHECK(ctx.call_chain().empty());
      co_await troupe::sleep(10ms);
    };
    sim.add("worker", 1, [store = store_of(sim)](troupe::node& node) {
      const auto work = [](context& ctx) -> task<> {
        co_await ctx.client<Puppet>().run(ctx, "ann", "send", 0);
      };
      troupe::host_singleton_job(node, "export", store, 1h, work, {.first_delay = 1s});
    });
    sim.wait(20s);
    auto callers = troupe::test::service_metrics_of(sim[0], "popular.Puppet").counters.callers;
    CHECK_FALSE(callers.contains(""));
    CHECK(callers["troupe.job.export"].calls.total() == 1);
    CHECK(callers["popular.Puppet"].calls.total() == 2);
    CHECK(callers["popular.Puppet"].background_seconds >= .02);
  });
}

TEST_CASE("the record of a call has the actor's key and the user, both bounded and printable") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    cluster.script["send"] = [](puppet& self, context& ctx, std::uint64_t) -> task<> {
      co_return self.send_message(ctx.client<Puppet>().run(ctx, "message", "", 0));
    };
    const auto tap_calls = [&] {
      return sim[0].client<troupe::admin::Admin>().calls("popular.Puppet", 20, true).result().wait();
    };
    (void)tap_calls();
    const auto stub = sim[0].client<Puppet>();
    stub.run("stub", "send", 0).as_user(troupe::end_user("ann")).wait();
    stub.read(std::string(1000, 'k')).as_user(troupe::end_user(std::string(200, 'u'))).wait();
    stub.read("\x1b\n\xff").wait();
    (void)stub.watch("stream").result().wait();
    const auto view =
        troupe::reflection::interface_view::load("popular.Puppet", capnp::Schema::from<zero_copy::Puppet>())
            .value();
    capnp::MallocMessageBuilder message;
    auto params = message.initRoot<capnp::DynamicStruct>(view.find("read")->params);
    params.set("key", "gateway");
    (void)troupe::reflection::dynamic_client(sim[0])
        .start(*view.find("read"), params.asReader())
        .result()
        .wait();
    sim.wait(500ms);

    const auto reply = tap_calls();
    std::set<std::string> subjects;
    for (const auto call : reply->getCalls())
      subjects.insert(kj::str(call.getActorKey(), "/", call.getUser()).cStr());
    for (const auto* const expected :
         {"stub/ann", "message/ann", "stream/", "gateway/", "\\x1b\ufffd\ufffd/"})
      CHECK_MESSAGE(subjects.contains(expected), std::string(expected));
    CHECK(subjects.contains(std::string(128, 'k') + ".../" + std::string(128, 'u') + "..."));
  });
}

TEST_CASE("a node's status shows a slow store and a store outage") {
  simulate(1, [](simulation& sim) {
    const puppet_cluster cluster(sim, 1);
    const auto status = [&] { return troupe::test::service_metrics_of(sim[0], "popular.Puppet"); };
    const auto before = status().counters.totals;
    sim.impair_whole_store({.delay = 300ms});
    cluster.run("ann", "");
    const auto counters = increase(status().counters.totals, before, 1);
    CHECK(counters.store_operations >= 2);
    CHECK(counters.store_seconds / counters.store_operations >= .1);
    sim.impair_whole_store({.is_down = true});
    sim.wait(15s);
    CHECK(status().store_problem.find("store") != std::string::npos);
    CHECK(status().value("actor_store_ready") == 0);
  });
}

}  // namespace popular
