// Handlers through real nodes of one process: what they are told, what becomes of what they do wrong, and
// whose turn it is.
#include <future>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/duo.hpp"
#include "forked.hpp"

using namespace troupe;
using lab::at_once;
using lab::counts_of;
using lab::duo;
using lab::eventually;
using lab::failure_of;
using lab::text;

TEST_CASE("calls travel with plain arguments and with a builder, whatever the placement, near and far") {
  for (const auto where : {placement::event_loop, placement::pool, placement::thread}) {
    CAPTURE(to_string(where));
    const duo both({.runs_on = where});
    for (const auto* from : {&both.caller, &both.server}) {
      const auto bench = from->client<lab::Bench>();
      const auto said = bench.echo("h\xc3\xa9llo").wait();
      REQUIRE(said);
      CHECK(text(said->getText()) == "h\xc3\xa9llo");
      CHECK(said->getNode() == "server");
      const auto empty = bench.echo("").wait();
      CHECK(empty->getText() == "");
    }
    for (const std::uint32_t pieces : {3u, 4u}) {
      const auto put = both.bench
                           .put([pieces](auto params) {
                             auto item = params.initItem();
                             item.setName("apple");
                             item.setPieces(pieces);
                           })
                           .wait();
      REQUIRE(put);
      CHECK(put->getPieces() == (pieces == 3 ? 3 : 7));
    }
    // Larger than a link copies.
    const std::string large(200'000, 'x');
    const auto echoed = both.bench.echo(large).wait();
    CHECK(echoed->getText().size() == large.size());
  }
}

TEST_CASE("bytes travel from whatever holds them") {
  const duo both;
  const std::vector<std::byte> bytes = {std::byte{0}, std::byte{255}, std::byte{7}};
  const auto sent = both.bench.mirror(bytes).wait();
  REQUIRE(sent);
  const auto back = sent->getData();
  REQUIRE(back.size() == 3);
  CHECK(back[1] == 255);
  const auto again = both.bench.mirror(back).wait();
  REQUIRE(again);
  CHECK(again->getData() == back);
}

TEST_CASE("more than a link takes at once waits its turn") {
  const duo both;
  CHECK(at_once(16, [&](int) { return both.bench.mirror([](auto to) { to.initData(4u << 20); }); }) == 16);
}

TEST_CASE("a handler is told who calls, with what, for how long, and in which trace") {
  const duo both;
  const auto reply =
      both.bench.about("tenant").metadata("other", "no").metadata("tenant", "acme").timeout(5s).wait();
  REQUIRE(reply);
  const auto facts = reply->getFacts();
  CHECK(facts.getCaller() == "caller");
  CHECK(facts.getMetadata() == "acme");
  CHECK(facts.getAttempt() == 1);
  CHECK(facts.getRemainingMicros() > 0);
  CHECK(facts.getRemainingMicros() <= 5'000'000);
  CHECK(text(facts.getTrace()).size() == 55);
  const auto again = both.bench.about("tenant").wait();
  REQUIRE(again);
  CHECK(again->getFacts().getMetadata() == "");
  CHECK(text(again->getFacts().getCallId()) != text(facts.getCallId()));
  CHECK(text(again->getFacts().getTrace()) != text(facts.getTrace()));
  CHECK(again->getFacts().getRemainingMicros() > 5'000'000);  // the interface's own timeout
}

TEST_CASE("a call made in a handler inherits deadline and trace") {
  const duo both;
  const auto reply = both.bench.relay("facts").timeout(4s).wait();
  REQUIRE(reply);
  CHECK(reply->getFacts().getCaller() == "server");
  CHECK(reply->getFacts().getNode() == "caller");
  CHECK(reply->getFacts().getRemainingMicros() <= 4'000'000);
  CHECK(reply->getFacts().getRemainingMicros() > 0);
  const auto outer = text(reply->getText());
  const auto inner = text(reply->getFacts().getTrace());
  CHECK(outer.substr(0, 35) == inner.substr(0, 35));
  CHECK(outer != inner);  // the span is the inner call's own

  // The inner call would take a minute: it ends with the outer one's time.
  const auto began = std::chrono::steady_clock::now();
  const auto slow = both.bench.relay("slow").timeout(300ms).wait();
  REQUIRE_FALSE(slow);
  CHECK(slow.error().code == code::deadline_exceeded);
  CHECK(std::chrono::steady_clock::now() - began < 10s);
}

TEST_CASE("a continuation that throws ends nothing but itself") {
  const duo both;
  CHECK(failure_of(both, "continuation").code == code::out_of_range);
  REQUIRE(eventually([&] { return both.told->continued == 1; }));
  CHECK(both.bench.echo("still here").wait());
  CHECK(both.told->constructed == 1);
  CHECK(counts_of(both.server).restarts == 0);
}

TEST_CASE("a node is not stopped by one of its own actors, which it would wait for") {
  duo both;
  std::promise<code> said;
  both.bench.echo("").then([&](auto) {
    try {
      both.caller.stop();
      said.set_value(code::ok);
    } catch (const application_error& refused) {
      said.set_value(refused.code());
    }
  });
  CHECK(said.get_future().get() == code::failed_precondition);
  CHECK(both.bench.echo("").wait());
}

TEST_CASE("whatever a handler throws becomes the caller's error, and the service lives on") {
  const duo both;
  const auto thrown = failure_of(both, "exception");
  CHECK(thrown.code == code::internal);
  CHECK(thrown.message.find("out of paper") != std::string::npos);
  CHECK(thrown.target == "lab.Bench.fail");
  REQUIRE(thrown.attempts.size() == 1);
  CHECK(thrown.attempts[0].node == "server");
  CHECK(failure_of(both, "something").code == code::internal);
  const auto application = failure_of(both, "application");
  CHECK(application.code == code::not_found);
  CHECK(application.message == "no such cart");
  const auto message = failure_of(both, "kj");
  CHECK(message.code == code::internal);
  CHECK(message.message.find("a message of the handler's own") != std::string::npos);
  CHECK(failure_of(both, "results").code == code::internal);
  CHECK(failure_of(both, "suspended").code == code::aborted);
  const auto said = failure_of(both, "ctx.fail");
  CHECK(said.code == code::out_of_range);
  CHECK(said.message == "beyond the shelf");
  // Each was executed once: what a handler answered is never repeated, read-only or not.
  CHECK(both.told->executed == 7);
  CHECK(both.bench.missing().wait().error().code == code::unimplemented);
  const auto inner = both.bench.relay("value").wait();
  REQUIRE_FALSE(inner);
  CHECK(inner.error().code == code::deadline_exceeded);
  CHECK(both.told->constructed == 1);
  CHECK(both.bench.echo("still there").wait());
  const auto counts = counts_of(both.server);
  CHECK(counts.restarts == 0);
  CHECK(counts.in_flight == 0);
  CHECK(counts.failed == 9);
}

TEST_CASE("a call that nobody needs any more is withdrawn, and its handler learns it") {
  const duo both;
  std::promise<code> ended;
  {
    const auto asked = both.bench.hold().start(
        [&](const auto& reply) { ended.set_value(reply ? code::ok : reply.error().code); });
    CHECK(eventually([&] { return both.told->executed == 1; }));
  }
  CHECK(ended.get_future().get() == code::cancelled);
  CHECK(eventually([&] { return both.told->cancelled == 1; }));
}

TEST_CASE("a caller that gives up is seen by the handler") {
  const duo both;
  const auto reply = both.bench.hold().timeout(100ms).wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().code == code::deadline_exceeded);
  CHECK(reply.error().elapsed >= 100ms);
  CHECK(eventually([&] { return both.told->cancelled == 1; }));
  // So is one whose connection is gone.
  std::promise<void> back;
  both.bench.charge(1).then([&](auto) { back.set_value(); });
  REQUIRE(eventually([&] { return both.told->executed == 2; }));
  CHECK(lab::cut_links_to(both.server.address()) > 0);
  CHECK(eventually([&] { return both.told->cancelled == 2; }));
  back.get_future().wait();
}

TEST_CASE("a caller in the same process that gives up is seen by the handler, too") {
  const duo both;
  const auto reply =
      both.server.client<lab::Bench>().hold().to_node(both.server.self().node).timeout(100ms).wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().code == code::deadline_exceeded);
  CHECK(eventually([&] { return both.told->cancelled == 1; }));
}

TEST_CASE("turns of a service never overlap, and interleave at co_await") {
  auto serving = lab::options_of("server");
  serving.pool_threads = 4;
  const duo both({.runs_on = placement::pool}, serving);
  CHECK(at_once(400, [&](int) { return both.bench.tally(false); }) == 400);
  CHECK(both.told->tally == 400);
  CHECK(both.told->most_inside == 1);
  CHECK(at_once(50, [&](int) { return both.bench.tally(true); }) == 50);
  CHECK(both.told->tally == 450);
  CHECK(both.told->most_inside > 1);
}

TEST_CASE("a handler that blocks its own thread keeps nobody else waiting") {
  const duo both({.runs_on = placement::thread});
  both.server.client<lab::Aide>();
  std::promise<bool> unblocked;
  both.bench.block(1500).then([&](auto reply) { unblocked.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return both.told->inside == 1; }));
  // The node's own admin service, on its event loop, answers meanwhile.
  for (int i = 0; i < 20; ++i)
    REQUIRE(both.caller.client<admin::Admin>().node().to_node(both.server.self().node).wait());
  CHECK(both.told->inside == 1);
  CHECK(unblocked.get_future().get());
}

TEST_CASE("waiting is refused where it would block others, with advice") {
  const duo both;
  const auto reply = both.bench.relay("wait").wait();
  REQUIRE(reply);
  CHECK(text(reply->getText()).find("lab.Aide.about FAILED_PRECONDITION") == 0);
  CHECK(text(reply->getText()).find("co_await") != std::string::npos);
  std::promise<code> seen;
  both.bench.echo("then").then([&](auto first) {
    CHECK(first);
    const auto second = both.bench.echo("wait").wait();
    seen.set_value(second ? code::ok : second.error().code);
  });
  CHECK(seen.get_future().get() == code::failed_precondition);
}

TEST_CASE("a process that was forked from the node's is told at once that it has none") {
  const duo both;
  const auto seen = test::end_of([&] {
    const auto reply = both.bench.echo("").wait();
    ::_exit(!reply && reply.error().code == code::failed_precondition ? 0 : 1);
  });
  CHECK(seen.status == 0);
  CHECK(both.bench.echo("").wait());
}

TEST_CASE("continuations run, in the actor and outside of actors, also where they throw") {
  const duo both;
  REQUIRE(both.bench.relay("then").wait());
  CHECK(eventually([&] { return both.told->continued == 1; }));
  std::promise<void> ran;
  both.bench.echo("x").then([&](auto) {
    ran.set_value();
    throw std::runtime_error("a continuation of the test's");
  });
  ran.get_future().wait();
  CHECK(both.bench.echo("the router lives").wait());
}

TEST_CASE("who calls again at once, whatever became of the last call, leaves others their turn") {
  auto options = lab::options_of("caller");
  options.connections.frames.max_message_size = 512u << 10;
  node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::notes>());
  options.join = {lab::address_of(server)};
  node caller(options);
  const auto bench = caller.client<lab::Bench>();
  std::atomic<bool> enough{false};
  std::atomic<int> refused{0};
  std::promise<void> over;
  std::function<void()> insist = [&] {
    bench.bulk([](auto params) { params.initData(1u << 20); }).then([&](auto reply) {
      refused += reply ? 0 : 1;  // at once: no frame may be as long
      enough ? over.set_value() : insist();
    });
  };
  insist();
  for (int i = 0; i < 100; ++i)
    CHECK(bench.bulk([](auto params) { params.initData(1u << 18); }).timeout(5s).wait());
  enough = true;
  over.get_future().wait();
  CHECK(refused > 100);
}

TEST_CASE("a service whose actor dies is started again, and its callers get an answer") {
  const duo both;
  const auto last = both.bench.relay("die").wait();
  REQUIRE_FALSE(last);
  CHECK(last.error().code == code::internal);
  CHECK(last.error().message.find("died before it answered") != std::string::npos);
  CHECK(eventually([&] { return both.told->destroyed == 1; }));
  // Refused unexecuted until it is back, which takes 100 ms.
  CHECK(eventually([&] { return static_cast<bool>(both.bench.echo("again").wait()); }));
  CHECK(both.told->constructed == 2);
  CHECK(counts_of(both.server).restarts == 1);
  // One that does not come up at once is tried again and again.
  both.told->constructions_that_throw = 2;
  REQUIRE_FALSE(both.bench.relay("die").wait());
  CHECK(eventually([&] { return static_cast<bool>(both.bench.echo("and again").timeout(2s).wait()); }));
  CHECK(both.told->constructed == 3);
  CHECK(counts_of(both.server).restarts == 4);
  CHECK(counts_of(both.server).in_flight == 0);
  // A handler asks for it, too.
  CHECK(failure_of(both, "restart").message.find("the till is wrong") != std::string::npos);
  CHECK(eventually([&] { return both.told->destroyed == 3; }));
}

TEST_CASE("a service that cannot be constructed, or is there already, cannot be hosted") {
  node alone(lab::options_of("alone"));
  const auto told = std::make_shared<lab::notes>();
  told->constructions_that_throw = 1;
  for (const auto where : {placement::event_loop, placement::thread}) {
    told->constructions_that_throw = 1;
    try {
      lab::host_bench(alone, told, {.runs_on = where});
      FAIL("it was hosted");
    } catch (const start_error& problem) {
      CHECK(problem.code() == code::internal);
      CHECK(std::string(problem.what()).find("lab.Bench could not be constructed") == 0);
      CHECK(std::string(problem.what()).find("the shelf is empty") != std::string::npos);
    }
  }
  lab::host_bench(alone, told);
  CHECK_THROWS_WITH_AS(lab::host_bench(alone, told), doctest::Contains("hosts lab.Bench already"),
                       start_error);
  CHECK_THROWS_AS(lab::host_bench(alone, told, {.max_in_flight = 0}), start_error);
  CHECK(alone.client<lab::Bench>().echo("x").wait());
}

TEST_CASE("a slow call is hedged where its method allows it, and the loser learns that nobody waits") {
  const auto told = std::make_shared<lab::notes>();
  node one(lab::options_of("one"));
  node two(lab::options_of("two", {lab::address_of(one)}));
  auto patient = lab::options_of("caller", {lab::address_of(one)});
  patient.routing.min_stall_hedge_delay = 30s;  // no backup comes first
  node caller(patient);
  lab::host_bench(one, told);
  lab::host_bench(two, told);
  REQUIRE(eventually([&] { return lab::servers_known(caller, "lab.Bench") == 2; }));
  REQUIRE(caller.set_policy("lab.Bench", balancing::policy_kind::round_robin));
  const auto bench = caller.client<lab::Bench>();
  for (int i = 0; i < 300; ++i) REQUIRE(bench.swift().wait());
  {
    const std::lock_guard lock(told->mutex);
    told->slow = "two";
  }
  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < 3; ++i) CHECK(bench.swift().timeout(20s).wait());
  CHECK(std::chrono::steady_clock::now() - began < 10s);
  CHECK(eventually([&] { return told->cancelled > 0; }));
}

TEST_CASE("messages over the limit fail their call, not the link that others use") {
  auto serving = lab::options_of("server");
  serving.connections.frames.max_message_size = 128u << 10;
  const duo both({}, serving);
  std::promise<bool> other;
  both.bench.hold().then([&](auto reply) { other.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return both.told->executed == 1; }));
  const auto large = both.bench.bulk([](auto params) { params.setBytes(1u << 20); }).wait();
  REQUIRE_FALSE(large);
  CHECK(large.error().code == code::resource_exhausted);
  CHECK(large.error().message.find("over the limit") != std::string::npos);
  const auto own =
      both.server.client<lab::Bench>().bulk([](auto params) { params.initData(1u << 20); }).wait();
  REQUIRE_FALSE(own);
  CHECK(own.error().code == code::resource_exhausted);
  CHECK(both.told->executed == 2);  // large parameters never left
  both.told->release = true;
  CHECK(other.get_future().get());
}

TEST_CASE("what came is read as often as one likes") {
  const duo both;
  const auto reply = both.bench.bulk([](auto params) { params.setBytes(1u << 20); }).wait();
  REQUIRE(reply);
  std::size_t read = 0;
  for (int i = 0; i < 1000; ++i) read += reply->getData().size();
  CHECK(read == 1000u << 20);
}

TEST_CASE("parameters nested too deep are refused by the reader, and the service lives on") {
  const duo both;
  const auto dig = [&](int depth) {
    return both.bench
        .walk([depth](auto params) {
          auto tree = params.initTree();
          for (int i = 0; i < depth; ++i) tree = tree.initChild();
        })
        .wait();
  };
  const auto shallow = dig(20);
  REQUIRE(shallow);
  CHECK(shallow->getDepth() == 20);
  const auto deep = dig(2000);
  REQUIRE_FALSE(deep);
  CHECK(deep.error().code == code::internal);
  CHECK(deep.error().message.find("nested") != std::string::npos);
  CHECK(dig(3));
}

TEST_CASE("a call to a service that nobody serves fails with a sentence") {
  node alone(lab::options_of("alone"));
  const auto reply = alone.client<lab::Bench>().echo("x").timeout(200ms).wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().explain().find("lab.Bench") != std::string::npos);
  CHECK(reply.error().elapsed < 10s);
}
