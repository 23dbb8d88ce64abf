// Tests that API misuse in a handler or a callback fails only that call, with an error that names the
// mistake.
#include <atomic>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/combinators.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/synchronization.hpp>
#include <troupe/troupe.hpp>

#include "core/api/lab.hpp"
#include "node/config/options.hpp"
#include "store.troupe.hpp"

using namespace troupe;

namespace {

/// Echoes each line. The greeting "twice" makes two tasks send on the stream at the same time, and "late"
/// sends the results after an item.
class line_echo final : public store::StoreService {
 public:
  task<std::uint64_t> append(context&, source<byte_vector> parts) override {
    while (const auto part = co_await parts.next()) continue;
    co_return 0;
  }
  task<> talk(context& ctx, std::string greeting, source<std::string> input,
              sink<std::string, std::string> output) override {
    if (greeting == "late") {
      co_await output.send("first");
      co_await output.open("results");
    }
    if (greeting == "twice") {
      ctx.spawn(send_line(output));
      co_await output.send("second");
    }
    while (const auto line = co_await input.next()) co_await output.send(*line);
  }

 private:
  static task<> send_line(sink<std::string> output) { co_await output.send("first"); }
};

struct misuse_fixture {
  using script = task<> (*)(context&, misuse_fixture&);

  /// A service whose `relay` handler runs the function that the test stored in `misuse_fixture::current`.
  class scripted final : public lab::BenchService {
   public:
    explicit scripted(misuse_fixture* fixture) : fixture_(fixture) { ++fixture->constructed; }
    task<RelayResults> relay(context& ctx, std::string) override {
      co_await fixture_->current.load()(ctx, *fixture_);
      co_return {};
    }

   private:
    misuse_fixture* fixture_;
  };

  explicit misuse_fixture(node_options options = lab::options_of("server")) : server(std::move(options)) {
    server.host<scripted>({}, this);
    server.host<lab::aide>({}, server.name());
    server.host<line_echo>();
  }
  ~misuse_fixture() { server.stop(); }

  auto run(script handler) {
    current = handler;
    return bench.relay("").result().wait();
  }
  void check_fails(const char* message, script handler) {
    const std::string expected(message);
    CAPTURE(expected);
    const auto reply = run(handler);
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == code::internal);
    CHECK_MESSAGE(reply.error().message.find(expected) != std::string::npos, reply.error().message);
    CHECK(run([](context&, misuse_fixture&) -> task<> { co_return; }));
    CHECK(constructed == 1);
  }

  std::atomic<script> current{nullptr};
  std::atomic<int> constructed{0}, started{0};
  std::atomic<bool> released{false};
  node server;
  client<lab::Bench> bench = server.client<lab::Bench>();
  client<lab::Aide> aide = server.client<lab::Aide>();
  client<store::Store> files = server.client<store::Store>();
};

task<> do_nothing() { co_return; }

template <class Stream>
task<> read_one(std::shared_ptr<Stream> stream) {
  (void)co_await stream->next();
}

}  // namespace

// NOLINTBEGIN(bugprone-use-after-move): these tests use moved-from objects on purpose

TEST_CASE_FIXTURE(misuse_fixture,
                  "reading the results of a failed call or the error of a successful one fails the handler") {
  check_fails("lab.Bench.missing failed with UNIMPLEMENTED",
              [](context& ctx, misuse_fixture& test) -> task<> {
                const auto reply = co_await test.bench.missing(ctx).result();
                (void)*reply;
              });
  check_fails("read the error of a successful call", [](context& ctx, misuse_fixture& test) -> task<> {
    const auto reply = co_await test.aide.about(ctx, 0).result();
    (void)reply.error();
  });
  check_fails("a response that was moved from", [](context& ctx, misuse_fixture& test) -> task<> {
    auto reply = co_await test.aide.about(ctx, 0).result();
    const auto other = std::move(reply);
    (void)reply.value();
  });
}

TEST_CASE_FIXTURE(misuse_fixture, "a task or call that is never started fails the handler") {
  check_fails("a task was destroyed without", [](context&, misuse_fixture&) -> task<> {
    (void)do_nothing();
    co_await sleep(1ms);
  });
  check_fails("a call to lab.Aide.about was destroyed without",
              [](context& ctx, misuse_fixture& test) -> task<> {
                const auto forgotten = test.aide.about(ctx, 0);
                co_return;
              });
  check_fails("a call to lab.Aide.about was destroyed without",
              [](context& ctx, misuse_fixture& test) -> task<> {
                const auto forgotten = test.aide.about(ctx, 0).result();
                co_return;
              });
}

TEST_CASE_FIXTURE(misuse_fixture, "work that is discarded or abandoned or unwound is no mistake") {
  CHECK(run([](context& ctx, misuse_fixture& test) -> task<> {
    discard(do_nothing());
    discard(std::vector(2, test.aide.about(ctx, 0)));
    (void)co_await when_any(do_nothing(), test.aide.about(ctx, 0), do_nothing());
    (void)co_await when_quorum(2, std::vector(1, test.aide.about(ctx, 0))).result();
    const auto wait_first = [](task<> later) -> task<> {
      co_await sleep(1h);
      co_await std::move(later);
    };
    (void)co_await with_timeout(1ms, wait_first(do_nothing())).result();
    try {
      const auto unused = do_nothing();
      throw std::runtime_error("a reason to stop early");
    } catch (const std::runtime_error&) {
    }
  }));
  const auto refused = run([](context& ctx, misuse_fixture& test) -> task<> {
    const auto unused = test.aide.about(ctx, 0);
    co_return ctx.fail(code::not_found, "a reason to stop early");
  });
  CHECK(refused.error().code == code::not_found);
}

TEST_CASE_FIXTURE(misuse_fixture, "using a call or task or oneshot twice fails the handler") {
  check_fails("a call was sent twice", [](context& ctx, misuse_fixture& test) -> task<> {
    auto call = test.aide.about(ctx, 0);
    (void)co_await std::move(call).result();
    (void)co_await std::move(call).result();
  });
  check_fails("a call was sent twice", [](context& ctx, misuse_fixture& test) -> task<> {
    std::vector copies(2, test.aide.about(ctx, 0));
    (void)co_await when_all(std::move(copies));
  });
  check_fails("a call was sent twice", [](context& ctx, misuse_fixture& test) -> task<> {
    std::vector copies(2, test.aide.about(ctx, 0));
    (void)co_await when_quorum(1, std::move(copies)).result();
  });
  check_fails("a task was awaited twice", [](context&, misuse_fixture&) -> task<> {
    auto work = do_nothing();
    co_await std::move(work);
    co_await std::move(work);
  });
  check_fails("a oneshot was awaited twice", [](context&, misuse_fixture&) -> task<> {
    const oneshot<int> done;
    done.set(1);
    (void)co_await done;
    (void)co_await done;
  });
}

TEST_CASE_FIXTURE(misuse_fixture, "invalid use of a task or client or oneshot or size fails with an error") {
  check_fails("was moved from or is empty", [](context&, misuse_fixture&) -> task<> { return {}; });
  check_fails("was moved from or is empty",
              [](context& ctx, misuse_fixture&) -> task<> { co_return ctx.spawn({}); });
  check_fails("a client was used after", [](context& ctx, misuse_fixture& test) -> task<> {
    auto original = test.aide;
    const auto other = std::move(original);
    (void)co_await original.about(ctx, 0).result();
  });
  check_fails("a oneshot was used outside of a service",
              [](context&, misuse_fixture&) -> task<> { co_await on_thread([] { oneshot<int> done; }); });
  CHECK_THROWS_AS(troupe::detail::checked_size(std::size_t{1} << 29), std::length_error);
}

TEST_CASE_FIXTURE(misuse_fixture, "misusing a stream fails the handler" * doctest::test_suite("slow")) {
  check_fails("past the end of a stream", [](context& ctx, misuse_fixture& test) -> task<> {
    const auto zero_copy_files = test.server.client<store::zero_copy::Store>();
    auto lines = co_await zero_copy_files.talk(ctx, "").result();
    lines.close_send();
    const auto line = co_await lines.next();
    (void)line->size();
  });
  check_fails("after finish() or close_send()", [](context& ctx, misuse_fixture& test) -> task<> {
    auto lines = co_await test.files.talk(ctx, "").result();
    lines.close_send();
    (void)co_await lines.send("late");
  });
  check_fails("after finish() or close_send()", [](context& ctx, misuse_fixture& test) -> task<> {
    auto file = co_await test.files.append(ctx).result();
    (void)co_await file.finish().result();
    (void)co_await file.finish().result();
  });
  check_fails("a stream was used after it was moved from", [](context& ctx, misuse_fixture& test) -> task<> {
    auto lines = co_await test.files.talk(ctx, "").result();
    const auto other = std::move(lines);
    (void)co_await lines.next();
  });
  check_fails("two tasks use one stream", [](context& ctx, misuse_fixture& test) -> task<> {
    auto opened = co_await test.files.talk(ctx, "").result();
    const auto lines = std::make_shared<decltype(opened)>(std::move(opened));
    ctx.spawn(read_one(lines));
    (void)co_await lines->next();
  });
  const auto read_all = [this](const char* greeting) {
    auto lines = files.talk(greeting).result().wait();
    while (lines.next().wait()) continue;
  };
  CHECK_THROWS_WITH_AS(read_all("twice"), doctest::Contains("two tasks use one stream"), call_failed);
  CHECK_THROWS_WITH_AS(read_all("late"), doctest::Contains("after the stream had started"), call_failed);
}

// NOLINTEND(bugprone-use-after-move)

TEST_CASE_FIXTURE(misuse_fixture, "an async_mutex may be unlocked on another thread") {
  CHECK(run([](context&, misuse_fixture&) -> task<> {
    async_mutex mutex;
    auto permit = co_await mutex.lock();
    auto held = std::make_unique<async_semaphore::permit>(std::move(permit));
    std::thread other([&held] { held.reset(); });
    other.join();
    const auto second_permit = co_await mutex.lock();
  }));
}

TEST_CASE_FIXTURE(
    misuse_fixture,
    "a stream callback that throws on the event loop runs once and does not affect other calls") {
  auto lines = files.talk("").result().wait();
  REQUIRE(lines.send("line").wait());
  std::move(lines).for_each([](auto) { throw 5; },
                            [this](const call_error* failure) {
                              started += failure != nullptr ? 1 : 100;
                              throw std::runtime_error("from ended");
                            });
  auto file = files.append().result().wait();
  file.finish().result().then([this](auto) {
    ++started;
    throw std::runtime_error("from answered");
  });
  CHECK(lab::eventually([&] { return started == 2; }));
  CHECK(aide.about(0).result().wait());
  CHECK(started == 2);
}

TEST_CASE("an exception in a client interceptor fails only that call") {
  struct throwing final : client_interceptor {
    task<> intercept(context&, intercepted_call& call) override {
      if (call.method() == "urgent") throw std::runtime_error("no token");
      co_await call.proceed();
    }
  };
  auto options = lab::options_of("server");
  options.interceptors.client = {std::make_shared<throwing>()};
  const misuse_fixture test(options);
  CHECK(test.aide.urgent().result().wait().error().message ==
        "client interceptor 1 of 1 threw an exception: no token");
  CHECK(test.aide.about(0).result().wait());
}

TEST_CASE("on_thread fails with RESOURCE_EXHAUSTED while its queue is full") {
  auto options = lab::options_of("server");
  options.server.max_blocking_threads = 2;
  tune(options).server.max_blocking_queue_size = 3;
  std::atomic<int> succeeded{0}, rejected{0};
  misuse_fixture test(options);
  test.current = [](context&, misuse_fixture& fixture) -> task<> {
    co_await on_thread([&fixture] {
      ++fixture.started;
      lab::eventually([&fixture] { return fixture.released.load(); });
    });
  };
  for (int i = 0; i < 8; ++i)
    test.bench.relay("").then([&](auto reply) {
      if (reply)
        ++succeeded;
      else if (reply.error().code == code::resource_exhausted &&
               reply.error().message.find("server.max_blocking_threads") != std::string::npos)
        ++rejected;
    });
  CHECK(lab::eventually([&] { return rejected == 3 && test.started == 2; }));
  test.released = true;
  CHECK(lab::eventually([&] { return succeeded == 5; }));
  CHECK(test.bench.relay("").result().wait());
}

namespace {

task<> block_until_released(misuse_fixture& fixture) {
  co_await on_thread([&fixture] { lab::eventually([&fixture] { return fixture.released.load(); }); });
}

task<> run_locked(async_mutex mutex, task<> work) {
  const auto guard = co_await mutex.lock();
  co_await std::move(work);
}

}  // namespace

TEST_CASE("background jobs leave room for a request in the queue of on_thread") {
  auto options = lab::options_of("server");
  options.server.max_blocking_threads = 1;
  tune(options).server.max_blocking_queue_size = 10;
  misuse_fixture test(options);
  test.current = [](context& ctx, misuse_fixture& fixture) -> task<> {
    for (int i = 0; i < 20; ++i) ctx.spawn(block_until_released(fixture));
    const auto release = [&]() -> task<> { co_return fixture.released.store(true); };
    co_await when_all(on_thread([] {}), release());
  };
  CHECK(test.bench.relay("").timeout(1min).result().wait());
}

TEST_CASE("the job of an abandoned task keeps that task's locks until it ends, and no others") {
  misuse_fixture test;
  test.current = [](context&, misuse_fixture& fixture) -> task<> {
    async_mutex with_job, without_job;
    const auto wait_forever = []() -> task<> { co_await troupe::sleep(1h); };
    co_await when_any(run_locked(with_job, block_until_released(fixture)),
                      run_locked(without_job, wait_forever()), troupe::sleep(1ms));
    const auto held = co_await with_timeout(5ms, with_job.lock()).result();
    CHECK_FALSE(held);
    co_await with_timeout(0ms, without_job.lock());
    fixture.released = true;
    if (!held) co_await with_job.lock();
  };
  CHECK(test.bench.relay("").timeout(1min).result().wait());
}
