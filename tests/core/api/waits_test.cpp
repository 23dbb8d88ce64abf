// Tests the waits of coroutines in virtual time: their cancellation, timeouts, races, events and channels.
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "runtime/run_queue.hpp"
#include "waits.troupe.hpp"

namespace waits {
namespace {

using namespace troupe;
using testing::simulation;

/// What a test shares with its service.
struct scenario {
  std::function<task<>(context&, scenario&)> body;
  simulation* sim = nullptr;
  std::optional<client<Runner>> self;
  int running = 0;  // the number of `body` coroutines that have not ended
  int cancelled = 0;
  int finished_calls = 0;  // of `read` and `write`
};

class runner final : public RunnerService {
 public:
  runner(scenario* shared, client<Runner> self) : test_(*shared) { test_.self = std::move(self); }

  task<> run(context& ctx) override { return run_body(ctx); }
  task<> runInStream(context& ctx, sink<std::string> items) override {
    co_await items.open();
    co_await run_body(ctx);
  }
  task<> writeInStream(context& ctx, sink<std::string> items) override {
    return runInStream(ctx, std::move(items));
  }
  task<> read(context&) override { return finish_later(); }
  task<> write(context&) override { return finish_later(); }
  task<> count(context&, sink<std::string> items) override {
    co_await items.open();
    for (int number = 0;; ++number) {
      co_await sleep(1s);
      co_await items.send(std::to_string(number));
    }
  }

  task<> consume(context&, source<std::string> items) override {
    auto next = items.next();  // opens the stream
    co_await uninterruptible(sleep(1s));
    try {
      (void)co_await std::move(next);
    } catch (const operation_cancelled&) {
      ++test_.cancelled;
    }
  }

 private:
  task<> run_body(context& ctx) {
    ++test_.running;
    KJ_DEFER(--test_.running);
    try {
      co_await test_.body(ctx, test_);
    } catch (const operation_cancelled&) {
      ++test_.cancelled;
      throw;
    }
  }
  task<> finish_later() {
    co_await sleep(1s);
    ++test_.finished_calls;
  }

  scenario& test_;
};

using body_function = task<> (*)(context&, scenario&);

/// Runs `test` in a simulation with one `runner` node, whose handlers run `body`.
template <class Test>
bool with_runner(body_function body, Test test) {
  return static_cast<bool>(testing::simulate(1, [&](simulation& sim) {
    auto& shared = sim.make_fixture<scenario>();
    shared.body = body;
    shared.sim = &sim;
    test(sim, shared, sim.host<runner>(1, &shared, testing::client_of<Runner>));
  }));
}

/// Runs `body` in a handler, and checks that it succeeds.
bool succeeds(body_function body) {
  return with_runner(body, [](simulation& sim, scenario&, const client<Runner>& stub) {
    const auto reply = stub.run().result().wait();
    sim.check(reply, reply ? "" : reply.error().message);
  });
}

task<int> value_after(duration delay, int value) {
  co_await sleep(delay);
  co_return value;
}

task<> throw_after(duration delay, const char* message) {
  co_await sleep(delay);
  throw std::runtime_error(message);
}

task<> wait_forever() { co_await sleep(duration::max()); }

/// Each of these waits forever, unless its request is cancelled.
const std::map<std::string, body_function> endless_waits = {
    {"sleep", [](context&, scenario&) { return wait_forever(); }},
    {"event",
     [](context&, scenario&) -> task<> {
       const async_event event;
       co_await event.wait();
     }},
    {"receive",
     [](context&, scenario&) -> task<> {
       const async_channel<int> channel(1);
       (void)co_await channel.receive();
     }},
    {"send",
     [](context&, scenario&) -> task<> {
       const async_channel<int> channel(1);
       for (int i = 0; i < 2; ++i) (void)co_await channel.send(i);
     }},
    {"oneshot",
     [](context&, scenario&) -> task<> {
       const oneshot<int> never_set;
       (void)co_await never_set;
     }},
    {"mutex",
     [](context&, scenario&) -> task<> {
       async_mutex mutex;
       const auto first = co_await mutex.lock();
       const auto second = co_await mutex.lock();
     }},
    {"another stream",
     [](context& ctx, scenario& test) -> task<> {
       auto numbers = co_await test.self->count(ctx).result();
       while (true) (void)co_await numbers.next();
     }},
    {"when_all", [](context&, scenario&) -> task<> { co_await when_all(wait_forever(), wait_forever()); }},
    {"when_any", [](context&, scenario&) -> task<> { co_await when_any(wait_forever(), wait_forever()); }},
    {"with_timeout",
     [](context&, scenario&) -> task<> { (void)co_await with_timeout(1h, wait_forever()).result(); }},
    {"a wait that starts after the cancellation",
     [](context&, scenario&) -> task<> {
       co_await uninterruptible(sleep(300ms));
       co_await wait_forever();
     }},
};

TEST_CASE("a flood of background tasks at a semaphore does not starve a request") {
  CHECK(succeeds([](context& ctx, scenario&) -> task<> {
    async_semaphore threads(1);
    for (int i = 0; i < 300; ++i)
      ctx.spawn([threads](context&) mutable -> task<> {
        const auto permit = co_await threads.acquire();
        co_await sleep(10ms);
      });
    for (int i = 0; i < 10; ++i) co_await with_timeout(200ms, threads.acquire());
  }));
}

TEST_CASE("every wait ends when the call times out or the stream is cancelled") {
  for (const auto& entry : endless_waits) {
    CAPTURE(entry.first);
    CHECK(with_runner(entry.second, [](simulation& sim, scenario& test, const client<Runner>& stub) {
      sim.check(!stub.run().timeout(100ms).result().wait(), "the call times out");
      sim.wait(400ms);
      sim.check(test.running == 0 && test.cancelled == 1, "the timeout ends the wait");

      std::optional stream = stub.runInStream().result().wait();
      sim.wait(1min);
      sim.check(test.running == 1, "an open stream is not interrupted");
      stream.reset();
      sim.wait(100ms);
      sim.check(test.running == 0 && test.cancelled == 2, "the cancellation ends the wait");
      sim.check(sim.log().find("error") == std::string::npos, "a cancellation is not logged");
    }));
  }
}

TEST_CASE("a wait ends if its client dies or freezes") {
  CHECK(with_runner(endless_waits.at("oneshot"), [](simulation& sim, scenario& test, const client<Runner>&) {
    const testing::cluster::nodes callers = sim.add("caller", 2, [](node&) {});
    auto& streams = sim.make_fixture<std::vector<stream_response<void, std::string>>>();
    sim[callers[0]].client<Runner>().runInStream().then(
        [&](auto stream) { streams.push_back(std::move(stream)); });
    sim[callers[1]].client<Runner>().run().timeout(1s).then([](auto) {});
    sim.wait(500ms);
    sim.check(test.running == 2, "both handlers wait");
    sim.kill(callers[0]);
    sim.freeze(callers[1]);
    sim.wait(100ms);
    sim.check(test.running == 1, "the closed connection ends the stream's wait");
    sim.wait(4s);
    sim.check(test.running == 0, "the deadline ends the wait of a caller that cannot cancel");
  }));
}

TEST_CASE("reading an upload that is already cancelled throws operation_cancelled") {
  CHECK(with_runner(nullptr, [](simulation& sim, scenario& test, const client<Runner>& stub) {
    sim.check(stub.consume().result().wait(), "the upload opens, and is cancelled by its destructor");
    sim.wait(2s);
    sim.check(test.cancelled == 1, "the handler sees the cancellation");
  }));
}

TEST_CASE("cancelled timers cost the event loop one wake-up in all") {
  runtime::timer_table timers;
  std::vector<duration> wake_ups;
  timers.set_scheduler([&](duration delay, const auto&) { wake_ups.push_back(delay); });
  for (int i = 0; i < 1000; ++i) timers.cancel(timers.add(1h, [] {}));
  CHECK(wake_ups.size() == 1);
}

TEST_CASE("with_timeout yields the result, the exception or DEADLINE_EXCEEDED") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    const auto early = co_await with_timeout(1s, value_after(10ms, 7)).result();
    test.sim->check(*early == 7, "the result arrives");
    const auto start = steady_now();
    const auto late = co_await uninterruptible(with_timeout(1s, wait_forever()).result());
    test.sim->check(late.error().code == code::deadline_exceeded, "the time expires");
    test.sim->check(steady_now() - start >= 1s && steady_now() - start < 1010ms, "it expires on time");
    const auto foreign = co_await with_timeout(0s, std::suspend_always()).result();
    test.sim->check(!foreign, "an awaitable that never completes is abandoned");
    std::string caught;
    try {
      (void)co_await with_timeout(1s, throw_after(10ms, "broken")).result();
    } catch (const std::runtime_error& failure) {
      caught = failure.what();
    }
    test.sim->check(caught == "broken", "the exception is rethrown");
    test.sim->check(co_await with_timeout(1s, value_after(10ms, 7)) == 7, "the plain form yields the value");
    try {
      co_await with_timeout(1s, wait_forever());
      test.sim->check(false, "the plain form throws");
    } catch (const application_error& failure) {
      test.sim->check(failure.code() == code::deadline_exceeded, "it throws DEADLINE_EXCEEDED");
    }
  }));
}

TEST_CASE("a timeout on a stream loses no item") {
  CHECK(succeeds([](context& ctx, scenario& test) -> task<> {
    auto numbers = co_await test.self->count(ctx).result();
    std::string received;
    for (int i = 0; i < 40 && received.size() < 3; ++i) {
      const auto item = co_await with_timeout(250ms, numbers.next()).result();
      if (item) received += item->value();
    }
    test.sim->check(received == "012", "all items arrive in order");
  }));
}

TEST_CASE("an abandoned call is cancelled only if it is read-only") {
  CHECK(succeeds([](context& ctx, scenario& test) -> task<> {
    (void)co_await with_timeout(100ms, test.self->read(ctx)).result();
    co_await sleep(2s);
    test.sim->check(test.finished_calls == 0, "the read was cancelled");
    (void)co_await with_timeout(100ms, test.self->write(ctx)).result();
    co_await sleep(2s);
    test.sim->check(test.finished_calls == 1, "the write ran to its end");
  }));
}

TEST_CASE("a stream is cancelled if its caller stopped waiting before it opened") {
  CHECK(
      with_runner(endless_waits.at("event"), [](simulation& sim, scenario& test, const client<Runner>& stub) {
        sim.run(1, [&](std::size_t) -> task<> {
          (void)co_await when_any(stub.writeInStream(), std::suspend_never());
          co_await sleep(1s);
        });
        sim.check(test.running == 0 && test.cancelled == 1, "the handler ends");
      }));
}

TEST_CASE("when_all waits for all operations before it rethrows the first exception") {
  CHECK(succeeds([](context& ctx, scenario& test) -> task<> {
    std::string caught;
    try {
      co_await when_all(throw_after(20ms, "first"), throw_after(10ms, "second"), test.self->write(ctx));
    } catch (const std::runtime_error& failure) {
      caught = failure.what();
    }
    test.sim->check(caught == "first" && test.finished_calls == 1, "argument order decides");
    co_await when_all(std::vector<int>(), [](int) { return wait_forever(); });
  }));
}

TEST_CASE("when_all owns the elements and the captures of its function") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    const auto prepare = [] {
      const std::vector<std::string> seats{std::string(40, 'a'), std::string(50, 'b')};
      return when_all(seats, [row = std::string(30, 'r')](const std::string& seat) -> task<std::string> {
        co_await sleep(1ms);
        co_return row + seat;
      });
    };
    const auto names = co_await prepare();
    test.sim->check(names.size() == 2 && names[1] == std::string(30, 'r') + std::string(50, 'b'),
                    "all is intact");
  }));
}

TEST_CASE("when_any over a range yields the first to finish and destroys the others") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    const auto alive = std::make_shared<int>();
    const auto hold = [](std::shared_ptr<int>, duration delay, int value) -> task<int> {
      co_return co_await value_after(delay, value);
    };
    const std::vector values{30, 10, 20};
    const auto first = co_await when_any(values, [&](int value) { return hold(alive, value * 1ms, value); });
    test.sim->check(first.index == 1 && first.value == 10, "the fastest wins");
    test.sim->check(alive.use_count() == 1, "the others are gone");
  }));
}

TEST_CASE("a channel item that was meant for an abandoned receiver goes to the next one") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    const async_channel<int> left(1), right(1);
    const auto fill_both = [&]() -> task<> {
      co_await sleep(10ms);
      test.sim->check(left.try_send(1) && right.try_send(2) && !right.try_send(3), "one item fits");
    };
    const auto [first, second, nothing] =
        co_await when_all(when_any(left.receive(), right.receive()), right.receive(), fill_both());
    test.sim->check(std::get<0>(first) == 1 && second == 2, "no item is lost");
  }));
}

TEST_CASE("waiting senders are served in order, and closing wakes them") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    const async_channel<std::unique_ptr<int>> channel(1);
    auto sends =
        when_all(std::vector{0, 1, 2, 3, 4}, [&](int i) { return channel.send(std::make_unique<int>(i)); });
    const auto receive_three = [&]() -> task<std::vector<int>> {
      std::vector<int> received;
      for (int i = 0; i < 3; ++i) {
        const auto item = co_await channel.receive();
        received.push_back(**item);
      }
      channel.close();
      co_return received;
    };
    const auto [accepted, received] = co_await when_all(std::move(sends), receive_three());
    test.sim->check(received == std::vector{0, 1, 2}, "the order is kept");
    test.sim->check(accepted == std::vector{true, true, true, false, false}, "the other sends fail");
  }));
}

TEST_CASE("a channel copies a named struct") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    struct job {
      std::string name;
    };
    const async_channel<job> channel(1);
    job sent{std::string(100, 'x')};
    (void)co_await channel.send(sent);
    const auto received = co_await channel.receive();
    test.sim->check(received->name.size() == 100 && received->name == sent.name, "both have the name");
  }));
}

TEST_CASE("an event wakes all of its waiters even if it is reset immediately") {
  CHECK(succeeds([](context&, scenario& test) -> task<> {
    async_event event;
    const auto pulse = [&]() -> task<> {
      event.set();
      event.reset();
      co_return;
    };
    co_await when_all(event.wait(), event.wait(), pulse());
    const auto later = co_await with_timeout(10ms, event.wait()).result();
    test.sim->check(!later, "a later wait suspends");
    event.set();
    co_await event.wait();
  }));
}

TEST_CASE("an event throws instead of waking the handler of another service object") {
  CHECK(testing::simulate(1, [](simulation& sim) {
    auto& shared = sim.make_fixture<scenario>();
    shared.body = [event = async_event()](context&, scenario& test) mutable -> task<> {
      if (test.running > 1) event.set();
      co_await event.wait();
    };
    const auto stub = sim.host<runner>(2, &shared, testing::client_of<Runner>);
    stub.run().to_node(sim[0].self().node).then([](auto) {});
    sim.wait(1s);
    const auto reply = stub.run().to_node(sim[1].self().node).result().wait();
    sim.check(!reply && reply.error().message.find("two service objects") != std::string::npos,
              "the second handler fails");
    sim.check(shared.running == 1, "the first handler keeps waiting");
  }));
}

TEST_CASE("a loop that retries after every std::exception ends with its request") {
  const body_function sleeps = [](context&, scenario&) -> task<> {
    for (;;) try {
        co_await throw_after(10ms, "try again");
      } catch (const std::exception&) {
      }
  };
  const body_function calls = [](context& ctx, scenario& test) -> task<> {
    for (;;) try {
        co_return co_await test.self->write(ctx);
      } catch (const std::exception&) {
      }
  };
  for (const auto body : {sleeps, calls})
    CHECK(with_runner(body, [](simulation& sim, scenario& test, const client<Runner>& stub) {
      sim.check(!stub.run().timeout(300ms).result().wait(), "the call times out");
      sim.wait(1s);
      sim.check(test.running == 0 && test.cancelled == 1, "the loop has ended");
    }));
}

}  // namespace
}  // namespace waits
