// Tests that nothing stops a handler that may write at a wait that ends by itself, or inside an
// uninterruptible section, and that overload is shed before such handlers start.
#include <list>
#include <optional>

#include "purse_fixture.hpp"
#include "runtime/run_queue.hpp"
#include "runtime/semaphore.hpp"

namespace coins {
namespace {

/// A job takes no virtual time, so this occupies a thread of the pool for it.
task<> wait_for_busy_pool(std::shared_ptr<const runtime::job_pool> pool, bool is_blocking) {
  auto threads = std::make_shared<std::vector<runtime::semaphore::permit>>();
  while (auto thread = pool->threads->try_acquire()) threads->push_back(std::move(thread));
  runtime::run_queue::current()->timers().add(200ms, [threads] { threads->clear(); });
  if (is_blocking)
    co_await on_thread([] {});
  else
    co_await on_pool([] {});
}

task<> wait_for_event(context& ctx) {
  async_event event;
  ctx.after(200ms, [event](context&) mutable -> task<> { co_return event.set(); });
  co_await event.wait();
}

const std::map<std::string, wait_function> lasting_waits = {
    {"sleep", [](context&, books&, const std::string&) -> task<> { co_await sleep(200ms); }},
    {"mutex", [](context&, books& shared, const std::string& key) { return hold_lock(shared, key, 40ms); }},
    {"semaphore",
     [](context&, books& shared, const std::string&) -> task<> {
       const auto permit = co_await shared.permits.acquire();
       co_await sleep(80ms);
     }},
    {"on_thread",
     [](context&, books&, const std::string&) {
       return wait_for_busy_pool(runtime::run_queue::current()->blocking_pool, true);
     }},
    {"on_pool",
     [](context&, books&, const std::string&) {
       return wait_for_busy_pool(runtime::run_queue::current()->worker_pool, false);
     }},
    {"when_all",
     [](context&, books& shared, const std::string& key) -> task<> {
       co_await when_all(sleep(100ms), hold_lock(shared, key, 40ms));
     }},
    {"an uninterruptible event",
     [](context& ctx, books&, const std::string&) { return uninterruptible(wait_for_event(ctx)); }},
};

struct call_counts {
  int succeeded = 0, shed = 0, failed = 0;

  auto callback() {
    return [this](const auto& reply) {
      ++(reply ? succeeded : reply.error().may_have_executed ? failed : shed);
    };
  }
};

using disturbance = void (*)(simulation&, const client<Purse>&);

const std::map<std::string, disturbance> disturbances = {
    {"timeout",
     [](simulation&, const client<Purse>& stub) {
       for (int i = 0; i < 10; ++i) stub.move("a", i).timeout(20ms).then([](auto) {});
     }},
    {"cancellation",
     [](simulation& sim, const client<Purse>& stub) {
       std::list<pending_call> calls;
       for (int i = 0; i < 10; ++i) calls.push_back(stub.move("a", i).start([](auto) {}));
       sim.wait(20ms);
     }},
    {"a closed stream",
     [](simulation&, const client<Purse>& stub) {
       for (int i = 0; i < 10; ++i) (void)stub.moveInStream("a").wait();
     }},
    {"the caller's crash",
     [](simulation& sim, const client<Purse>&) {
       const auto caller = sim.add("caller", 1, [](node&) {}).front();
       for (int i = 0; i < 10; ++i) sim[caller].client<Purse>().move("a", i).then([](auto) {});
       sim.wait(30ms);
       sim.kill(caller);
     }},
    {"overload",
     [](simulation& sim, const client<Purse>& stub) {
       for (int i = 0; i < 300; ++i, sim.wait(8ms)) stub.move("a", i).timeout(300ms).then([](auto) {});
     }},
};

TEST_CASE("a handler that may write gets past each kind of wait, whatever happens to its request") {
  for (const auto& wait : lasting_waits)
    for (const auto& disturb : disturbances) {
      CAPTURE(wait.first);
      CAPTURE(disturb.first);
      with_purse(wait.second, [&](simulation& sim, books& shared, const client<Purse>& stub) {
        sim.invariant("no handler stops halfway", [&shared] { return shared.lost() == 0; });
        disturb.second(sim, stub);
        sim.wait(10s);
        sim.check(shared.taken >= 4 && shared.returned == shared.taken, "all handlers have finished");
      });
    }
}

TEST_CASE("a read and the sleep of a long poll still end with their request") {
  with_purse(lasting_waits.at("sleep"), [](simulation& sim, books& shared, const client<Purse>& stub) {
    sim.check(!stub.look("a").timeout(20ms).result().wait(), "the read times out");
    sim.check(!stub.poll("a").timeout(20ms).result().wait(), "the long poll times out");
    sim.wait(20ms);
    sim.check(shared.running == 0 && shared.lost() == 2, "both have stopped");
  });
}

TEST_CASE("a deadlock and a polling loop end a minute after the deadline, with an error in the log") {
  const wait_function deadlock = [](context&, books& shared, const std::string& key) -> task<> {
    const auto guard = co_await shared.locks[key].lock();
    co_await hold_lock(shared, key, 1ms);
  };
  const wait_function polling = [](context&, books&, const std::string&) -> task<> {
    for (;;) co_await sleep(1s);
  };
  for (const auto& wait : {deadlock, polling})
    with_purse(wait, [](simulation& sim, books& shared, const client<Purse>& stub) {
      sim.check(!stub.move("a", 0).result().wait(), "the call times out");
      sim.wait(58s);
      sim.check(shared.running == 1, "the handler still waits");
      sim.wait(4s);
      sim.check(shared.running == 0, "it has ended");
      sim.check(has_logged(sim, "coins.Purse.move is stopped halfway"), "the node says so");
    });
}

TEST_CASE("a write waits for a holder that takes minutes") {
  with_purse([](context&, books& shared,
                const std::string& key) { return hold_lock(shared, "lock", key == "slow" ? 200s : 1s); },
             [](simulation& sim, books& shared, const client<Purse>& stub) {
               stub.move("slow", 0).timeout(5min).then([](auto) {});
               sim.wait(1s);
               sim.check(!stub.move("", 0).result().wait(), "the second call times out");
               sim.wait(205s);
               sim.check(shared.returned == 2, "both handlers have finished");
             });
}

TEST_CASE("a backlog that takes minutes is no deadlock") {
  with_purse(
      [](context&, books& shared, const std::string& key) -> task<> {
        const auto own = co_await shared.locks[std::to_string(shared.taken)].lock();
        co_await sleep(1ms);  // so that the whole burst starts
        co_await hold_lock(shared, key, 5s);
      },
      [](simulation& sim, books& shared, const client<Purse>& stub) {
        for (int i = 0; i < 30; ++i) stub.move("a", i).then([](auto) {});
        sim.wait(155s);
        sim.check(shared.returned == 30, "each handler has got the lock");
      });
}

TEST_CASE("overload at a lock is shed before the handlers start, and costs no goodput") {
  for (const double load : {2., 5.})
    with_purse([](context&, books& shared,
                  const std::string&) { return hold_lock(shared, "one for all keys", 20ms); },
               [&](simulation& sim, books& shared, const client<Purse>& stub) {
                 CAPTURE(load);
                 auto& counts = sim.make_fixture<call_counts>();
                 for (int i = 0; i < 500 * load;
                      ++i, sim.wait(from_seconds(sim.random.exponential(.02 / load))))
                   stub.move(std::to_string(i % 100), i).then(counts.callback());
                 sim.wait(2s);
                 CHECK(counts.succeeded >= 450);
                 CHECK(counts.failed <= 25);
                 CHECK(shared.lost() == 0);
               });
}

TEST_CASE("overload costs little goodput at a lock that is held for much of the timeout") {
  for (const duration hold : {300ms, 700ms})
    with_purse(
        [hold](context&, books& shared, const std::string& key) { return hold_lock(shared, key, hold); },
        [&](simulation& sim, books&, const client<Purse>& stub) {
          auto& counts = sim.make_fixture<call_counts>();
          for (int i = 0; i < 1500; ++i, sim.wait(20ms)) stub.move("a", i).then(counts.callback());
          sim.wait(2s);
          CHECK(counts.succeeded >= 30s / hold * 7 / 10);
        });
}

TEST_CASE("a burst at a lock is shed before it starts, so the method soon recovers") {
  with_purse([](context&, books& shared, const std::string& key) { return hold_lock(shared, key, 20ms); },
             [](simulation& sim, books& shared, const client<Purse>& stub) {
               auto& counts = sim.make_fixture<call_counts>();
               for (int i = 0; i < 1000; ++i) stub.move("a", i).then(counts.callback());
               sim.wait(2s);
               CHECK(counts.succeeded >= 35);
               CHECK(shared.running == 0);
               CHECK(shared.lost() == 0);
               CHECK(stub.move("a", 0).result().wait());
             });
}

TEST_CASE("the overloaded lock of one key does not throttle the other keys") {
  for (const int hot_keys : {1, 3})
    with_purse([](context&, books& shared, const std::string& key) { return hold_lock(shared, key, 20ms); },
               [&](simulation& sim, books&, const client<Purse>& stub) {
                 CAPTURE(hot_keys);
                 auto &hot = sim.make_fixture<call_counts>(), &others = sim.make_fixture<call_counts>();
                 for (int i = 0; i < 1500; ++i, sim.wait(4ms)) {
                   for (int key = 0; key < hot_keys; ++key)
                     stub.move("hot " + std::to_string(key), i).then(hot.callback());
                   if (i % 3 == 0) stub.move(std::to_string(i % 50), i).then(others.callback());
                 }
                 sim.wait(2s);
                 CHECK(others.succeeded == 500);
                 CHECK(hot.succeeded >= 270 * hot_keys);
               });
}

// --- Uninterruptible sections --------------------------------------------------------------------------

task<int> add_slowly(int& steps) {
  ++steps;
  co_await sleep(15s);
  co_return ++steps;
}

task<> add_and_continue(int& steps) {
  (void)co_await uninterruptible(add_slowly(steps));
  co_await sleep(1s);
  steps += 100;
}

task<> add_forever(int& steps) {
  for (;;) (void)co_await uninterruptible(add_slowly(steps));
}

/// Runs `body` in a handler, and checks that it succeeds.
void run_in_handler(task<> (*body)(context&)) {
  with_purse([body](context& ctx, books&, const std::string&) { return body(ctx); },
             [](simulation& sim, books&, const client<Purse>& stub) {
               const auto reply = stub.move("", 0).timeout(5min).result().wait();
               sim.check(reply, reply ? "" : reply.error().message);
             });
}

TEST_CASE("with_timeout waits for an uninterruptible section, and abandons the task after it") {
  run_in_handler([](context&) -> task<> {
    int steps = 0;
    const auto late = co_await with_timeout(1s, uninterruptible(add_slowly(steps))).result();
    CHECK((late && *late == 2));
    const auto abandoned = co_await with_timeout(1s, add_and_continue(steps)).result();
    CHECK(abandoned.error().code == code::deadline_exceeded);
    const auto nested = co_await with_timeout(1s, with_timeout(1h, add_forever(steps))).result();
    CHECK(!nested);
    co_await sleep(20s);
    CHECK(steps == 6);
  });
}

task<> call_late(context& ctx) {
  co_await sleep(2s);
  co_await ctx.client<Purse>().move(ctx, "inner", 0);
}

TEST_CASE("a call in an uninterruptible section is made even after the request's deadline") {
  with_purse(
      [](context& ctx, books&, const std::string& key) -> task<> {
        if (key == "outer") co_await uninterruptible(call_late(ctx));
      },
      [](simulation& sim, books& shared, const client<Purse>& stub) {
        sim.check(!stub.move("outer", 0).result().wait(), "the request times out");
        sim.wait(2s);
        sim.check(shared.returned == 2, "both handlers have finished");
      });
}

TEST_CASE("a timeout inside an uninterruptible section still applies") {
  run_in_handler([](context&) -> task<> {
    int steps = 0;
    const auto outcome = co_await uninterruptible(with_timeout(1s, add_slowly(steps)).result());
    CHECK((!outcome && steps == 1));
  });
}

TEST_CASE("when_any abandons the other losers at once while it waits for an uninterruptible section") {
  run_in_handler([](context& ctx) -> task<> {
    int steps = 0;
    const async_channel<int> items(1);
    ctx.after(5s, [items](context&) -> task<> { (void)co_await items.send(7); });
    const auto first = co_await when_any(add_and_continue(steps), items.receive(), sleep(1s));
    CHECK(first.index() == 2);
    CHECK(steps == 2);
    CHECK(items.size() == 1);
  });
}

task<> save_under_lock(async_mutex& mutex, duration delay, duration work, int& steps) {
  co_await sleep(delay);
  const auto guard = co_await mutex.lock();
  co_await sleep(work);
  (void)co_await uninterruptible(add_slowly(steps));
}

TEST_CASE("a task that is to be abandoned does not keep a lock from a section beside it") {
  run_in_handler([](context&) -> task<> {
    int steps = 0;
    async_mutex mutex;
    (void)co_await with_timeout(500ms, when_all(save_under_lock(mutex, 0s, 700ms, steps),
                                                uninterruptible(save_under_lock(mutex, 100ms, 0s, steps))))
        .result();
    CHECK(steps == 2);
  });
}

task<> save_late_under_lock(async_mutex& mutex, int& steps) {
  const auto guard = co_await mutex.lock();
  async_mutex other;
  co_await when_all(uninterruptible(sleep(800ms)), save_under_lock(other, 600ms, 0s, steps));
}

TEST_CASE("a task that waits for a refused section releases its lock") {
  run_in_handler([](context&) -> task<> {
    async_mutex mutex;
    int steps = 0;
    (void)co_await with_timeout(500ms, when_all(save_late_under_lock(mutex, steps),
                                                uninterruptible(save_under_lock(mutex, 100ms, 0s, steps))))
        .result();
    CHECK(steps == 2);
  });
}

task<> add_forever_after(duration delay, int& steps) {
  co_await sleep(delay);
  co_await add_forever(steps);
}

task<> save_forever(async_mutex& mutex, bool locks_in_section, int& steps) {
  for (;;) {
    auto save = save_under_lock(mutex, 0s, 0s, steps);
    if (locks_in_section) save = uninterruptible(std::move(save));
    co_await std::move(save);
  }
}

TEST_CASE("a timeout ends loops whose sections overlap, and lets no further section start") {
  run_in_handler([](context&) -> task<> {
    int steps = 0;
    const auto outcome =
        co_await with_timeout(20s, when_all(add_forever(steps), add_forever_after(7s, steps))).result();
    CHECK((!outcome && steps == 6));

    async_mutex mutex;
    steps = 0;
    const auto loop = [&](bool locks_in_section) { return save_forever(mutex, locks_in_section, steps); };
    (void)co_await with_timeout(1s, when_all(loop(false), loop(true), loop(false), loop(true))).result();
    CHECK(steps == 6);
  });
}

task<int> add_and_throw(int& steps) {
  (void)co_await add_slowly(steps);
  throw std::runtime_error("out of coins");
}

task<> add_and_receive(task<int> addition, async_channel<int> items) {
  try {
    (void)co_await uninterruptible(std::move(addition));
  } catch (const std::runtime_error& failure) {
    FAIL_CHECK("the loser has gone on to catch: ", failure.what());
  }
  (void)co_await items.receive();
}

TEST_CASE("a loser of when_any takes no item after its section") {
  run_in_handler([](context&) -> task<> {
    int steps = 0;
    const async_channel<int> items(1);
    CHECK(items.try_send(7));
    (void)co_await when_any(add_and_receive(add_slowly(steps), items), sleep(1s));
    (void)co_await when_any(add_and_receive(add_and_throw(steps), items), sleep(1s));
    CHECK((steps == 4 && items.size() == 1));
  });
}

TEST_CASE("the exception of a section that has lost in when_any is logged") {
  with_purse(
      [](context&, books&, const std::string&) -> task<> {
        int steps = 0;
        auto sections = when_all(uninterruptible(add_and_throw(steps)), uninterruptible(sleep(20s)));
        (void)co_await when_any(std::move(sections), sleep(1s));
      },
      [](simulation& sim, books&, const client<Purse>& stub) {
        sim.check(stub.move("", 0).timeout(1min).result().wait(), "the call succeeds");
        sim.check(has_logged(sim, "out of coins"), "the node logs the exception");
      });
}

TEST_CASE("a timer's time limit waits for an uninterruptible section") {
  run_in_handler([](context& ctx) -> task<> {
    int steps = 0;
    ctx.after(1ms, [&steps](context&) { return add_and_continue(steps); });
    co_await sleep(20s);
    CHECK(steps == 2);
  });
}

TEST_CASE("a section that never ends is logged, and is destroyed with its service") {
  with_purse(
      [](context&, books&, const std::string&) -> task<> {
        co_await with_timeout(1s, uninterruptible(async_event().wait()));
      },
      [](simulation& sim, books& shared, const client<Purse>& stub) {
        sim.check(!stub.move("", 0).result().wait(), "the call times out");
        sim.wait(62s);
        sim.check(has_logged(sim, "has waited for an uninterruptible section"), "the node says so");
        sim.drain(0);
        sim.check(shared.running == 0, "the handler is gone");
      });
}

}  // namespace
}  // namespace coins
