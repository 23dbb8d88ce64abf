// Tests `pinned_actor`: commands posted from other threads, fairness on the event loop, and fatal exceptions.
#include "runtime/pinned_actor.hpp"

#include <atomic>
#include <future>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "eventually.hpp"
#include "net/timer.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "support/forked.hpp"

namespace {

using namespace troupe;
using namespace troupe::runtime;
using test::eventually;

/// An actor that keeps posting work to itself until a timer on the event loop fires. The timer can fire only
/// if the actor yields the loop.
class spinning_actor final : public pinned_actor {
 public:
  explicit spinning_actor(net::event_loop& loop) : loop_(loop) {}
  bool has_timer_fired() const { return timer_fired_; }

 private:
  void begin() override {
    timer_ = std::make_unique<net::timer>(loop_, [this] {
      timer_->stop();
      loop_.dispose(std::move(timer_));
      timer_fired_ = true;
      quit();
    });
    timer_->start();
    timer_->fire_by(runtime::now() + 5ms);
    post_next_turn();
  }
  void post_next_turn() {
    post([this] {
      if (!timer_fired_) post_next_turn();
    });
  }

  net::event_loop& loop_;
  std::unique_ptr<net::timer> timer_;
  std::atomic<bool> timer_fired_{false};
};

/// An actor whose uncaught exceptions abort the process. It opts in by passing a component name ("heart") to
/// `pinned_actor`.
class critical_actor final : public pinned_actor {
 public:
  critical_actor() : pinned_actor("heart") {}
};

}  // namespace

TEST_CASE("posted commands run in order on the actor's thread and never after the actor exits") {
  actor_runtime engine;
  const auto handle = engine.spawn<pinned_actor>(engine.loop());
  auto& actor = *handle;
  std::vector<int> ran;
  std::thread::id actor_thread;
  std::atomic<bool> done{false};
  for (int i = 0; i < 100; ++i) actor.post([&ran, i] { ran.push_back(i); });
  actor.post([&] {
    actor_thread = std::this_thread::get_id();
    done = true;
  });
  REQUIRE(eventually([&] { return done.load(); }));
  REQUIRE(ran.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(ran[static_cast<std::size_t>(i)] == i);
  CHECK(actor_thread != std::this_thread::get_id());

  const auto post_command = actor.make_poster();
  actor.request_exit();
  actor.wait_for_exit();
  bool ran_after_exit = false;
  post_command([&ran_after_exit] { ran_after_exit = true; });
  CHECK_FALSE(ran_after_exit);
}

TEST_CASE("an actor that keeps waking itself does not starve the event loop") {
  actor_runtime engine;
  const auto actor = engine.spawn<spinning_actor>(engine.loop(), engine.loop());
  CHECK(eventually([&] { return actor->has_timer_fired(); }));
}

TEST_CASE("an actor that was woken inside a wake_batch runs when the batch ends") {
  actor_runtime engine;
  const auto actor = engine.spawn<pinned_actor>(engine.loop());
  std::promise<void> is_idle;
  engine.loop().post([&] { engine.loop().post([&] { is_idle.set_value(); }); });
  is_idle.get_future().wait();
  std::atomic<bool> has_run{false};
  {
    const wake_batch batch;
    actor->post([&] { has_run = true; });
    std::this_thread::sleep_for(20ms);
    CHECK_FALSE(has_run);
  }
  CHECK(eventually([&] { return has_run.load(); }));
  actor->request_exit();
}

TEST_CASE("an exception in a critical actor aborts the process and names the component") {
  const auto child = test::run_forked([] {
    actor_runtime engine;
    engine.spawn<critical_actor>(engine.loop())->post([] { throw std::bad_alloc(); });
    std::this_thread::sleep_for(10s);
  });
  CHECK(child.aborted);
  CHECK(child.stderr_text.find("the heart of this node failed: std::bad_alloc") != std::string::npos);
}
