// Handlers that leave their actor and come back, wait for each other, and leave tasks behind.
#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/async_mutex.hpp>
#include <troupe/offload.hpp>

#include "lab.hpp"

using namespace troupe;

namespace {

struct seen {
  std::atomic<int> inside{0}, most{0}, ended{0}, cancelled{0};
  std::function<void(int)> callback;  // of a library that the test plays
  std::mutex mutex;
};

class traveller final : public lab::BenchService {
 public:
  explicit traveller(std::shared_ptr<seen> told) : told_(std::move(told)) {}

  task<> relay(context& ctx, RelayParams::Reader params, RelayResults::Builder results) override {
    const std::string how(params.getHow().cStr());
    const auto here = std::this_thread::get_id();
    const std::string words(100, 'w');
    if (how == "thread") {
      results.setText(co_await on_thread(
          [here](const std::string& text) { return std::this_thread::get_id() != here ? text : "here"; },
          words));
    } else if (how == "pool") {
      auto work = [text = words] { return text; };
      results.setText(co_await on_pool(work));
    } else if (how == "void") {
      co_await on_thread([] {});
    } else if (how == "throw") {
      co_await on_thread([] { throw application_error(code::not_found, "no such file"); });
    } else if (how == "callback") {
      oneshot<int> done([told = told_] { ++told->cancelled; });
      {
        const std::lock_guard lock(told_->mutex);
        told_->callback = [done](int value) { done.set(value); };
      }
      results.setText(std::to_string(co_await done));
    } else if (how == "early") {
      const oneshot<int> done([told = told_] {
        ++told->cancelled;
        throw std::runtime_error("it cannot be cancelled");
      });
      throw application_error(code::aborted, "before it was awaited");
    } else if (how == "lock") {
      const auto held = co_await one_at_a_time_.lock();
      co_await stay_inside(ctx);
    } else if (how == "permit") {
      const auto held = co_await three_at_a_time_.acquire();
      co_await stay_inside(ctx);
    } else if (how == "spawn") {
      ctx.spawn(later(troupe::internal::context_access::port(ctx)));
    }
  }

 private:
  task<> stay_inside(context& ctx) {
    const int now = ++told_->inside;
    if (now > told_->most) told_->most = now;
    co_await ctx.sleep(2ms);
    --told_->inside;
  }

  task<> later(std::shared_ptr<router::channel>) {
    co_await on_thread([] { std::this_thread::sleep_for(5ms); });
    ++told_->ended;
    throw std::runtime_error("nobody waits for this");
  }

  std::shared_ptr<seen> told_;
  async_mutex one_at_a_time_;
  async_semaphore three_at_a_time_{3};
};

struct journey {
  journey() { server.host<traveller>({}, told); }

  std::shared_ptr<seen> told = std::make_shared<seen>();
  node server{lab::options_of("server")};
  client<lab::Bench> bench = server.client<lab::Bench>();
};

}  // namespace

TEST_CASE("work runs on another thread, and its result or its exception comes back to the handler") {
  journey it;
  for (const auto* how : {"thread", "pool"}) {
    const auto reply = it.bench.relay(how).wait();
    REQUIRE_MESSAGE(reply, reply.error().explain());
    CHECK(reply->getText() == std::string(100, 'w'));
  }
  CHECK(it.bench.relay("void").wait());
  const auto thrown = it.bench.relay("throw").wait();
  REQUIRE_FALSE(thrown);
  CHECK(thrown.error().code == code::not_found);
}

TEST_CASE("who brings a value hears that nobody waits also where nobody ever did") {
  journey it;
  CHECK(it.bench.relay("early").wait().error().code == code::aborted);
  CHECK(it.told->cancelled == 1);
  CHECK(it.bench.relay("void").wait());
}

TEST_CASE(
    "a handler waits for a callback from any thread, and who brings it hears when nobody waits any more") {
  journey it;
  auto callback = [&] {
    const std::lock_guard lock(it.told->mutex);
    return it.told->callback;
  };
  std::promise<std::string> answered;
  it.bench.relay("callback").then([&](auto reply) {
    answered.set_value(reply ? reply->getText().cStr() : "failed");
  });
  REQUIRE(lab::eventually([&] { return static_cast<bool>(callback()); }));
  callback()(7);
  callback()(8);  // the first one counts
  CHECK(answered.get_future().get() == "7");
  CHECK(it.told->cancelled == 0);

  it.told->callback = nullptr;
  it.bench.relay("callback").timeout(10s).then([](auto) {});
  REQUIRE(lab::eventually([&] { return static_cast<bool>(callback()); }));
  it.server.stop();
  CHECK(it.told->cancelled == 1);
  callback()(9);  // of a service that has gone
}

TEST_CASE(
    "handlers that interleave go one after the other through a mutex, and three at a time where so many "
    "may") {
  for (const auto& [how, most] : {std::pair{"lock", 1}, {"permit", 3}}) {
    journey it;
    std::vector<std::promise<bool>> done(20);
    for (auto& each : done)
      it.bench.relay(how).then([&each](auto reply) { each.set_value(static_cast<bool>(reply)); });
    for (auto& each : done) CHECK(each.get_future().get());
    CHECK(it.told->most == most);
  }
}

TEST_CASE(
    "a task that is left behind goes on when its handler has answered, and harms nobody when it throws") {
  journey it;
  CHECK(it.bench.relay("spawn").wait());
  CHECK(lab::eventually([&] { return it.told->ended == 1; }));
  CHECK(it.bench.relay("void").wait());
}

TEST_CASE("a service with instances uses as many threads at once") {
  node server(lab::options_of("server"));
  const auto told = std::make_shared<lab::notes>();
  lab::host_bench(server, told, {.runs_on = placement::thread, .instances = 4});
  CHECK(lab::eventually([&] { return told->constructed == 4; }));
  const auto bench = server.client<lab::Bench>();
  std::vector<std::promise<bool>> done(4);
  for (auto& each : done)
    bench.block(lab::bench::until_released).then([&each](auto reply) {
      each.set_value(static_cast<bool>(reply));
    });
  CHECK(lab::eventually([&] { return told->inside == 4; }));
  told->release = true;
  for (auto& each : done) CHECK(each.get_future().get());
}
